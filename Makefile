# The developer interface: `make help` lists the targets. Needs git, make and Python 3.11 or later.

PYTHON ?= python3
VENV := .venv
BIN := $(VENV)/bin
PIP := $(BIN)/python -m pip --disable-pip-version-check --quiet
SOURCES := kubesim kubesim_fidelity tests benchmarks examples tools
# Versions and hashes of everything that is installed here; `pip install .` goes by pyproject.toml.
LOCKED := --no-deps --require-hashes
COMPILE := $(BIN)/uv --quiet pip compile --upgrade --no-annotate --custom-compile-command "make lock"
EVERYWHERE := --universal --generate-hashes --python-version 3.11
PYTEST := $(BIN)/pytest -q -n 2
# The tests of a file share sites, runs and served clusters, so they stay on one worker. The longest files start first.
# Many e2e tests wait for other programs, so there is one more worker than CI has cores.
PYTEST_BY_FILE := $(BIN)/pytest -q -n 3 --dist loadfile --no-loadscope-reorder --durations 25
CORE_TESTS := $(addprefix tests/,apiserver etcd scheduler controllers kubelet proxy cluster sim)
DEPENDENCY_TESTS := tests/api tests/apiserver/http tests/cli tests/client tests/kubectl tests/serve
JS_BIN := tools/js/node_modules/.bin
CHECKED_JS = $(shell git ls-files --cached --others --exclude-standard '*.js' '*.mjs' | grep -vxFf tools/js/unchecked.txt)
TSC = $(JS_BIN)/tsc --allowJs --noEmit --strict --target es2024 --module es2022 --moduleResolution bundler

# Tests start thousands of commands, each of which would compile kubesim again.
unexport PYTHONDONTWRITEBYTECODE

.PHONY: help demo site manual quick test lint types layers unit slow js e2e long kubelet minikube windows release-check nightly pythons newest bench reference screenshot fmt-js fmt lock clean
.DEFAULT_GOAL := help

help:  ## Show this list
	@grep -E '^[a-z0-9-]+:.*##' Makefile | sed 's/:.*##/ —/'

# Debian without the package python3-venv leaves half an environment behind.
$(BIN)/python:
	$(PYTHON) -c 'import sys; sys.exit(None if sys.version_info >= (3, 11) else "kubesim needs Python 3.11 or later; name one: make demo PYTHON=python3.13")'
	$(PYTHON) -m venv $(VENV) || { rm -rf $(VENV); exit 1; }

$(VENV)/.run: $(BIN)/python pyproject.toml requirements/run.txt
	$(PIP) install $(LOCKED) -r requirements/run.txt
	$(PIP) install --no-deps --no-build-isolation -e .
	@touch $@

$(VENV)/.dev: $(VENV)/.run requirements/dev.txt
	$(PIP) install $(LOCKED) --no-compile -r requirements/dev.txt
	@touch $@

demo: $(VENV)/.run  ## Run the node-failure lesson
	$(BIN)/kubesim run node-failure --no-ask

site: $(VENV)/.run  ## Build the browser version and the manual in site/ (needs Node.js)
	$(BIN)/kubesim site site

manual: $(VENV)/.run  ## Build only the manual, in site/manual/
	$(BIN)/python -m kubesim.serve.browser.site.manual site

quick: lint  ## Lint, and the fast tests of the six components
	$(PYTEST) --dist worksteal -m 'not slow' $(CORE_TESTS)

test: lint layers  ## Lint, types, import layers, and all tests but the slow and e2e ones
	@$(MAKE) --no-print-directory -j 2 types unit

lint: $(VENV)/.dev
	$(BIN)/ruff format --check $(SOURCES)
	$(BIN)/ruff check $(SOURCES)

types: $(VENV)/.dev
	$(BIN)/mypy

layers: $(VENV)/.dev
	$(BIN)/lint-imports

unit: $(VENV)/.dev
	$(PYTEST) --dist worksteal -m 'not slow and not e2e'

slow: $(VENV)/.dev  ## The tests that tests/durations.txt lists as slow
	$(PYTEST_BY_FILE) -m 'slow and not e2e'

$(JS_BIN): tools/js/package-lock.json
	npm ci --silent --prefix tools/js

js: $(JS_BIN)  ## Check the format, lint and types of the JavaScript, and run its unit tests (needs Node.js 20.19 or later)
	@! grep -L '^// @ts-check' $(CHECKED_JS) | sed 's|$$|: the first line must be // @ts-check|' | grep .
	$(JS_BIN)/biome format $(CHECKED_JS)
	$(JS_BIN)/biome lint --error-on-warnings $(CHECKED_JS)
	$(TSC) $(filter-out tests/js/%,$(CHECKED_JS))
	$(TSC) --typeRoots tools/js/node_modules/@types --types node $(filter tests/js/%,$(CHECKED_JS))
	node --test --test-reporter=dot $(filter tests/js/%,$(CHECKED_JS))

e2e: $(VENV)/.dev  ## Tests with real programs: kubectl, helm, etcd, browsers
	$(PYTEST_BY_FILE) -m e2e tests/e2e

long: $(VENV)/.dev  ## `make slow` and `make e2e` in one run, which keeps all cores busy
	$(PYTEST_BY_FILE) -m 'slow or e2e'

kubelet: $(VENV)/.dev  ## A real kubelet with containerd joins a served cluster (needs root)
	tools/own_node.sh $(BIN)/pytest -q tests/e2e/real_node.py

windows: $(VENV)/.dev  ## Run the main commands with Python for Windows, under Wine (needs Debian, root and micromamba)
	$(BIN)/kubesim run node-failure --quiet --no-ask --trace $(VENV)/linux-trace.jsonl
	LINUX_TRACE=$(VENV)/linux-trace.jsonl tools/wine.sh -m pytest -v --noconftest tests/e2e/on_windows.py

NODES ?= 1
LESSONS ?=

minikube: $(VENV)/.run  ## Compare the lessons with a real minikube; NODES=3 for three nodes (needs root)
	$(BIN)/python -m tools.minikube --nodes $(NODES) tools/minikube/compare.sh $(BIN)/kubesim $(LESSONS)

SCALE ?= 8
SCENARIOS ?= 10
MINUTES ?= 3
DAYS ?= 3
RELEASE_STEPS := release-properties release-comparison release-library release-dashboard release-class release-faults release-pythons newest
CACHE := $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/kubesim
CONDA_PYTHONS := $(foreach version,3.12 3.13 3.14 3.15,$(CACHE)/python-$(version)/bin/python)

# Every step runs, also after one has failed. A failed step can be repeated alone.
release-check:  ## The check before a release: fresh seeds, long runs and the newest dependencies
	@echo "Needs Linux on x86-64, PyPI, and these programs: micromamba, kubectl, etcd, Chromium, Go, kube-apiserver,"
	@echo "kube-controller-manager and kube-scheduler. .ci/run installs the last seven, as root. The check needs no root."
	@failed=; for step in $(RELEASE_STEPS); do \
		began=$$(date +%s); $(MAKE) $$step || failed="$$failed $$step"; \
		echo "$$step took $$(($$(date +%s) - began)) s"; \
	done; \
	[ -z "$$failed" ] || { echo "Failed:$$failed"; exit 1; }

nightly: release-check

# KUBESIM_CI turns a missing program into a failure.
.PHONY: $(RELEASE_STEPS)
$(RELEASE_STEPS): export KUBESIM_CI := 1
$(RELEASE_STEPS): export PATH := $(PATH):$(CACHE)/kubernetes-server/bin:$(CACHE)/go/bin

# tests/seeding.py prints the seed. To repeat a run: make release-properties PROPERTY_SEED=NUMBER
release-properties: $(VENV)/.dev
	PROPERTY_SEED=$(or $(PROPERTY_SEED),fresh) PROPERTY_SCALE=$(SCALE) $(PYTEST) --dist worksteal -m property

release-comparison: $(VENV)/.dev
	$(BIN)/python -m tools.compare_random $(SCENARIOS)

release-library: $(VENV)/.dev
	WHOLE_LIBRARY=1 $(PYTEST) -m e2e tests/e2e/test_course.py

release-dashboard: $(VENV)/.dev
	DASHBOARD_MINUTES=$(MINUTES) $(BIN)/pytest -q -m e2e tests/e2e/test_dashboard_memory.py

release-class: $(VENV)/.dev
	CLASS_DAYS=$(DAYS) $(BIN)/pytest -q -s -m e2e tests/e2e/test_long_use.py -k class

release-faults: $(VENV)/.dev
	EVERY_FAULT=1 $(PYTEST) -m e2e tests/e2e/test_real_search.py tests/e2e/test_go_operators.py -k 'every_fault or single_fault'

# This environment's pip runs under each of the Pythons, and an old pip fails under a new Python.
release-pythons: $(VENV)/.dev $(CONDA_PYTHONS)
	$(PIP) install --upgrade pip
	$(BIN)/python tools/pythons.py $(abspath $(BIN)/python) $(CONDA_PYTHONS)

$(CACHE)/python-%/bin/python:
	micromamba create -y -q -p $(CACHE)/python-$* -c conda-forge python=$*

pythons: $(VENV)/.dev  ## Compare the lessons' traces on every installed Python, and with the lowest dependency versions
	$(BIN)/python tools/pythons.py

newest: $(BIN)/python  ## Test with the newest versions of the dependencies
	$(BIN)/python -m venv --clear $(VENV)/newest
	$(VENV)/newest/bin/python -m pip install --quiet -e '.[etcd,mqtt,testing,tui]' pytest-timeout pytest-xdist \
		amqtt google-re2 grimp hatchling jsonpatch jsonschema kubernetes kubernetes-validate
	$(VENV)/newest/bin/python -m pytest -q -n 2 -m 'not e2e' $(DEPENDENCY_TESTS)

bench: $(VENV)/.dev  ## Run the benchmarks
	$(BIN)/python -m benchmarks

reference: $(VENV)/.dev  ## Regenerate the generated pages in docs/
	$(BIN)/python -m kubesim.cli.reference > docs/reference/cli.md
	$(BIN)/python -m kubesim_fidelity.kubectl.reference > docs/reference/kubectl.md
	$(BIN)/python -m kubesim.lessons.scenario.reference > docs/reference/scenarios.md
	$(BIN)/python -m kubesim.lessons.exercise.reference > docs/reference/exercises.md
	$(BIN)/python -m kubesim.lessons.glossary > docs/glossary.md
	$(BIN)/python -m tools.python_reference > docs/reference/python.md
	$(BIN)/python -m tools.rule_reference > docs/reference/rules.md
	$(BIN)/python -m tools.first_class
	$(BIN)/python -m tools.omissions
	$(BIN)/python -m kubesim.cli.coverage.reference > docs/reference/coverage.md

screenshot: $(VENV)/.dev  ## Update the animation in the README
	$(BIN)/python -m tools.screenshot

fmt-js: $(JS_BIN)  ## Format the JavaScript files that `make js` checks
	$(JS_BIN)/biome format --write $(CHECKED_JS)

fmt: $(VENV)/.dev  ## Format, and fix lint errors where possible
	$(BIN)/ruff format $(SOURCES)
	$(BIN)/ruff check --fix $(SOURCES)

lock: $(BIN)/python  ## Update requirements/ to the newest versions
	$(PIP) install uv
	$(COMPILE) pyproject.toml $(EVERYWHERE) --extra dev --group build --output-file requirements/dev.txt
	$(COMPILE) pyproject.toml $(EVERYWHERE) --group build --constraints requirements/dev.txt --output-file requirements/run.txt
	$(COMPILE) pyproject.toml --python-version 3.11 --resolution lowest-direct --extra mqtt --extra testing --output-file requirements/lowest.txt
	$(COMPILE) $(EVERYWHERE) --fork-strategy fewest --group manual --output-file kubesim/serve/browser/site/manual_theme/requirements.txt

clean:  ## Remove the environment, caches and build output
	rm -rf $(VENV) tools/js/node_modules dist build site .mypy_cache .ruff_cache .pytest_cache .hypothesis
