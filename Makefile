# The developer interface: `make demo`, `make test`, `make e2e`. Needs git, make and Python 3.11 to 3.14.

PYTHON ?= python3
VENV := .venv
BIN := $(VENV)/bin
PIP := $(BIN)/python -m pip --disable-pip-version-check --quiet
SOURCES := kubesim kubesim_fidelity tests benchmarks examples tools
# Versions and hashes of everything that is installed here; `pip install kubesim` goes by pyproject.toml.
LOCKED := --no-deps --require-hashes
COMPILE := $(BIN)/uv --quiet pip compile --upgrade --no-annotate --custom-compile-command "make lock" pyproject.toml
EVERYWHERE := --universal --generate-hashes --python-version 3.11
QUICK := tests/api tests/apiserver/http tests/cli tests/client tests/kubectl tests/serve/service

.PHONY: demo site test lint types layers unit e2e kubelet nightly pythons newest bench reference screenshot fmt lock clean
.DEFAULT_GOAL := help

help:  ## Show this list
	@grep -E '^[a-z0-9]+:.*##' Makefile | sed 's/:.*##/ —/'

# Debian without the package python3-venv leaves half an environment behind.
$(BIN)/python:
	$(PYTHON) -c 'import sys; sys.exit(None if (3, 11) <= sys.version_info < (3, 15) else "kubesim needs Python 3.11 to 3.14; name one: make demo PYTHON=python3.13")'
	$(PYTHON) -m venv $(VENV) || { rm -rf $(VENV); exit 1; }

$(VENV)/.run: $(BIN)/python pyproject.toml requirements/run.txt
	$(PIP) install $(LOCKED) -r requirements/run.txt
	$(PIP) install --no-deps --no-build-isolation -e .
	@touch $@

$(VENV)/.dev: $(VENV)/.run requirements/dev.txt
	$(PIP) install $(LOCKED) -r requirements/dev.txt
	@touch $@

demo: $(VENV)/.run  ## Watch a node die and its Pods move
	$(BIN)/kubesim run node-failure --no-ask

site: $(VENV)/.run  ## Write the cluster in a browser tab to site/ (needs Node.js)
	$(BIN)/kubesim site site

test: lint types layers unit  ## Lint, types, import layers and tests

lint: $(VENV)/.dev
	$(BIN)/ruff format --check $(SOURCES)
	$(BIN)/ruff check $(SOURCES)

types: $(VENV)/.dev
	$(BIN)/mypy

layers: $(VENV)/.dev
	$(BIN)/lint-imports

unit: $(VENV)/.dev
	$(BIN)/pytest -q -n 2 --dist worksteal -m 'not e2e'

e2e: $(VENV)/.dev  ## Tests that need other programs
	$(BIN)/pytest -q -m e2e

kubelet: $(VENV)/.dev  ## A real kubelet with containerd joins a served cluster (needs root)
	tools/own_node.sh $(BIN)/pytest -q tests/e2e/real_node.py

SCHEDULES ?= 10000
KILLS ?= 200
EXAMPLES ?= 1000
MINUTES ?= 30
DAYS ?= 10

nightly: $(VENV)/.dev  ## Random tests with many more examples than in `make test`
	ETCD_SCHEDULES=$(SCHEDULES) $(BIN)/pytest -q tests/etcd/cluster/test_promises.py
	RAFT_SCHEDULES=$(SCHEDULES) $(BIN)/pytest -q tests/etcd/raft
	KILLS=$(KILLS) $(BIN)/pytest -q tests/etcd/test_durability.py
	EXPLORATIONS=$(SCHEDULES) $(BIN)/pytest -q -n 2 tests/testing/test_own_controllers.py
	EXPLORATIONS=$(EXAMPLES) $(BIN)/pytest -q -n 2 tests/testing/test_mistakes.py tests/testing/test_unusual.py
	KUBESIM_WHY_EXAMPLES=$(EXAMPLES) $(BIN)/pytest -q --timeout=7200 tests/history/why/test_chains.py
	SHELL_EXAMPLES=$(EXAMPLES) $(BIN)/pytest -q --timeout=7200 tests/containers/shell/test_random_scripts.py
	WHOLE_LIBRARY=1 $(BIN)/pytest -q -m e2e tests/e2e/test_course.py
	DASHBOARD_MINUTES=$(MINUTES) $(BIN)/pytest -q -m e2e tests/e2e/test_dashboard_memory.py
	CLASS_DAYS=$(DAYS) $(BIN)/pytest -q -s -m e2e tests/e2e/test_long_use.py -k class

pythons: $(VENV)/.dev  ## Try every Python that is installed here
	$(BIN)/python tools/pythons.py

newest: $(BIN)/python  ## Quick tests with the newest versions of everything, as users install them
	$(BIN)/python -m venv --clear $(VENV)/newest
	$(VENV)/newest/bin/python -m pip install --quiet -e '.[etcd,mqtt,testing,tui]' pytest-timeout pytest-xdist jsonpatch jsonschema kubernetes
	$(VENV)/newest/bin/python -m pytest -q -n 2 -m 'not e2e' $(QUICK)

bench: $(VENV)/.dev  ## Measure against the budgets
	$(BIN)/python -m benchmarks

reference: $(VENV)/.dev  ## Renew the generated pages in docs/reference
	$(BIN)/python -m kubesim.cli.reference > docs/reference/cli.md
	$(BIN)/python -m kubesim_fidelity.kubectl.reference > docs/reference/kubectl.md
	$(BIN)/python -m kubesim.lessons.scenario.reference > docs/reference/scenarios.md
	$(BIN)/python -m kubesim.lessons.exercise.reference > docs/reference/exercises.md
	$(BIN)/python -m kubesim.lessons.glossary > docs/glossary.md
	$(BIN)/python -m tools.first_class
	$(BIN)/python -m kubesim.cli.coverage.reference > docs/reference/coverage.md

screenshot: $(VENV)/.dev  ## Renew the picture in the README
	$(BIN)/python -m tools.screenshot

fmt: $(VENV)/.dev  ## Format and repair what can be repaired
	$(BIN)/ruff format $(SOURCES)
	$(BIN)/ruff check --fix $(SOURCES)

lock: $(BIN)/python  ## Renew requirements/ with the newest versions
	$(PIP) install uv
	$(COMPILE) $(EVERYWHERE) --extra dev --group build --output-file requirements/dev.txt
	$(COMPILE) $(EVERYWHERE) --group build --constraints requirements/dev.txt --output-file requirements/run.txt
	$(COMPILE) --python-version 3.11 --resolution lowest-direct --extra mqtt --extra testing --output-file requirements/lowest.txt

clean:  ## Remove what was made
	rm -rf $(VENV) dist build site .mypy_cache .ruff_cache .pytest_cache .hypothesis
