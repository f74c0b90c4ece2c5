# Hooks for repositories that contain kubesim scenarios or exercises. See docs/tools.md.
# A hook gets all changed files in one call, and runs each lesson or exercise that they affect once.
- id: kubesim-scenarios
  name: check the expectations of kubesim scenarios
  entry: python -P -m kubesim.cli.pre_commit scenario
  language: python
  require_serial: true
- id: kubesim-exercises
  name: check the solutions of kubesim exercises
  entry: python -P -m kubesim.cli.pre_commit exercise
  language: python
  require_serial: true
