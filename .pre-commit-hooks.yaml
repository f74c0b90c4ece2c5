# Hooks for repositories that contain kubesim scenarios or exercises. See docs/tools.md.
- id: kubesim-scenarios
  name: check the expectations of kubesim scenarios
  entry: sh -c 'for file; do kubesim run --quiet --no-ask "./$file" || exit; done' sh
  language: python
  files: (^|/)scenario\.yaml$
- id: kubesim-exercises
  name: check the solutions of kubesim exercises
  entry: sh -c 'for file; do kubesim exercise test "./$file" || exit; done' sh
  language: python
  files: (^|/)exercise\.yaml$
