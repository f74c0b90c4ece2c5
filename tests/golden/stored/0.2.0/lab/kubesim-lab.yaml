lab: scheduler
commands:
  my-scheduler: python scheduler.py
settings:
  schedulerName: ''
