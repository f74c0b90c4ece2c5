# Hooks for repositories that contain kubesim scenarios or exercises. See docs/tools.md.
- id: kubesim-scenarios
  name: check the expectations of kubesim scenarios
  entry: python -P -m kubesim.cli.pre_commit scenario
  language: python
  files: (^|/)scenario\.yaml$
- id: kubesim-exercises
  name: check the solutions of kubesim exercises
  entry: python -P -m kubesim.cli.pre_commit exercise
  language: python
  files: (^|/)exercise\.yaml$
