commands:
  my-scheduler: python scheduler.py --name=simple
