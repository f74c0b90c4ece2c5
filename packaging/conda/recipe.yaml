# For rattler-build. It begins with the wheel (`python -m build`), since kubernetes-validate, which only building
# needs, is no conda package. For conda-forge, `path` becomes the `url` and `sha256` of the released wheel.
context:
  version: "0.8.0"
package:
  name: kubesim
  version: ${{ version }}
source:
  path: ../../dist/kubesim-${{ version }}-py3-none-any.whl
build:
  noarch: python
  script: python -m pip install --no-deps --no-index kubesim-${{ version }}-py3-none-any.whl
  python:
    entry_points: ["kubesim = kubesim.cli.main:main"]
requirements:
  host: [python 3.14.*, pip]
  run:
    - python >=3.14
    - aiohttp >=3.14
    - click >=8.4
    - cryptography >=49
    - ftfy >=6.3
    - markdown-it-py >=4.4
    - msgspec >=0.22
    - prometheus_client >=0.22
    - pydantic >=2.12
    - pyyaml >=6.0.2
    - rich >=14
    - shellingham >=1.5.4
    - structlog >=25.1
    - python-tzdata >=2025.2
  run_constraints:
    - pydantic-monty >=1.7  # For Python programs in containers. It is not on conda-forge.
tests:
  - script: kubesim run node-failure --quiet --no-ask
about:
  summary: An educational Kubernetes control-plane simulator
  license: Apache-2.0
