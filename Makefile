# Run `make` to list the main commands. All commands use the virtual environment .venv, which scripts/bootstrap creates.

SHELL := /bin/sh
.DELETE_ON_ERROR:
.NOTPARALLEL:
MAKEFLAGS += --no-print-directory

INVENTORY ?= inventory/lab
# The commit from which `make release-gate` upgrades a cluster.
export PREVIOUS_RELEASE ?= 453ae0c0
bin := .venv/bin
play := $(bin)/ansible-playbook -i $(INVENTORY)
stage := scripts/stage
no_limits_file := $(abspath $(INVENTORY)/group_vars/all/make-no-limits.yml)
# Creating the file's directory would make Ansible ignore a file group_vars/all.yml.
lab_up := scripts/lab up -i $(INVENTORY) $(if $(wildcard $(INVENTORY)/group_vars/all/.),-e 'lab_no_limits_file="$(no_limits_file)"')

# Molecule and ansible-lint search PATH for Ansible.
export PATH := $(CURDIR)/.venv/bin:$(PATH)
# Unbuffered output shows progress when standard output is not a terminal.
export PYTHONUNBUFFERED := 1
# Without cached bytecode, every Python process would compile all modules that it imports.
unexport PYTHONDONTWRITEBYTECODE

# A line that starts with "##@" is a heading in the list, and "##" after a target is its description. The list must fit on one screen, so
# docs/contributing/testing.md and releasing.md describe the other targets.
.PHONY: help
help:
	@awk -F ':.*## ' '/^##@ / {printf "%s%s\n", gap, substr($$0, 5); gap = "\n"} /^[a-z-]+:.*## / {printf "  make %-12s %s\n", $$1, $$2}' $(MAKEFILE_LIST)
	@printf '\nVariables: docs/development.md. More commands: testing.md and releasing.md in docs/contributing.\n'

##@ Run a cluster

.PHONY: cluster
cluster: ## Deploy a secure cluster on three new lab hosts, and run a word count
	@scripts/lab-security $(INVENTORY) $(SECURE)
	@$(lab_up) --tags all,lab_download
	@$(stage) "Cluster" $(play) site.yml
	@$(stage) "Word count" $(play) playbooks/wordcount.yml
	@$(stage) "Client bundle" $(play) playbooks/client.yml -e client_name=ada
	@$(stage) "Status-" $(play) playbooks/status.yml
	@scripts/next-steps $(INVENTORY)

.PHONY: lab
lab:
	@$(lab_up)

.PHONY: lab-image
lab-image:
	@scripts/lab up -i $(INVENTORY) --tags lab_install

.PHONY: status
status: .venv/spark-ha-stamp ## Show the masters, workers and ZooKeeper servers; fail if one is unhealthy
	@$(play) playbooks/status.yml

# The environment may use the name SPARK for something else, such as a path, so only its value 1 is taken from there.
demo_spark = $(if $(filter environment,$(origin SPARK)),$(filter 1,$(SPARK)),$(SPARK))

.PHONY: demo
demo: ## Kill the leader of a loopback cluster during a job (no root); SPARK=1 uses Spark
	@case "$(demo_spark)" in "" | 0 | 1) ;; *) echo "SPARK=$(demo_spark): the value must be 1 or 0" >&2; exit 2 ;; esac
	@scripts/demo $(if $(filter 1,$(demo_spark)),--spark)

.PHONY: down
down: .venv/spark-ha-stamp ## Remove the lab hosts, but keep the downloads and the image
	@scripts/lab down -i $(INVENTORY)
	@scripts/lab-security $(INVENTORY) reset

# Drills

MINUTES ?= 60
SEED ?= 1
KIND ?= sparkd
soak_daemons = -e "spark_daemons=$(KIND)" $(if $(filter apache,$(KIND)),-e cluster_secure=false)

.PHONY: drills
drills: .venv/spark-ha-stamp ## Run failover drills on new lab hosts: all (hours), or KINDS=sparkd TAGS=leader
	@$(stage) "Drills-" scripts/drills $(if $(KINDS),--kinds "$(KINDS)") $(if $(TAGS),--tags "$(TAGS)") $(if $(DRILLS),--drills "$(DRILLS)")

.PHONY: drills-quick
drills-quick: .venv/spark-ha-stamp ## Run five failover drills on the running lab (4 to 12 minutes)
	@$(stage) "Drills-" $(play) playbooks/drills/quick.yml

.PHONY: soak
soak: .venv/spark-ha-stamp ## Inject random faults into the lab under load: MINUTES=60 SEED=1 KIND=sparkd
	@case "$(MINUTES)x$(SEED)" in *[!0-9x]* | x* | *x) echo "MINUTES=$(MINUTES) SEED=$(SEED): both values must be whole numbers" >&2; exit 2 ;; esac
	@case "$(KIND)" in sparkd | apache) ;; *) echo "KIND=$(KIND): the daemon implementation must be sparkd or apache" >&2; exit 2 ;; esac
	@scripts/lab-security $(INVENTORY) $(SECURE)
	@$(lab_up) --tags all,lab_download
	@$(stage) "Cluster" $(play) site.yml $(soak_daemons)
	@$(stage) "Soak-" $(play) playbooks/drills/soak.yml $(soak_daemons) -e "drill_minutes=$(MINUTES)" -e "drill_seed=$(SEED)"

##@ Develop

# A stage name that ends in "-" prints no time afterwards, so that pytest's summary is the last line of output.
slowest := --durations 10 --durations-min 10
# The argument is a kind of test in scripts/test-processes. TEST_PROCESSES overrides the number.
processes = -n "$$(scripts/test-processes $(1))"

.PHONY: test
test: validate-tools check integration-core ## Run `make check`, and a few tests with real ZooKeeper and Spark

.PHONY: test-extra
test-extra: lint docs molecule-ci plays-ci integration-extra

.PHONY: check
check: lint-python unit ## Run ruff, mypy, the unit tests and the fault simulation

.PHONY: tools
tools:
	@$(stage) "Tools" scripts/bootstrap --dev

# `make test` needs Java only in its last stage, but must report an unsuitable machine before it installs anything.
.PHONY: validate-tools
validate-tools:
	@scripts/bootstrap --validate check java

# For example, tools-check-java installs the groups `check` and `java` of scripts/bootstrap.
tools-%:
	@$(stage) "Tools" scripts/bootstrap $(subst -, ,$*)

.PHONY: lint-python
lint-python: tools-check
	@$(stage) "ruff" sh -c 'ruff check . && ruff format --check .'
	@$(stage) "mypy" scripts/typecheck

.PHONY: lint
lint: lint-python tools-lint ## Run ruff, mypy, yamllint and ansible-lint
	@$(stage) "yamllint" yamllint --strict .
	@$(stage) "Generated files" python scripts/generate --check
	@$(stage) "ansible-lint" python scripts/lint-plays

workload_tests := tests/simulation/test_workload.py

.PHONY: unit
unit: tools-check
	@$(stage) "Unit tests" pytest -q $(call processes,python) --dist worksteal $(slowest) -m "not extra" \
	  tests/unit tests/simulation --ignore $(workload_tests)

# The hosts run the daemons on an older Python than that of .venv. A few tests import module_utils, which needs ansible-core.
.PHONY: unit-oldest
unit-oldest: tools-check
	@python=$$(scripts/spark-homes --python) && uv venv --quiet --clear --seed --python "$$python" .cache/oldest-python
	@.cache/oldest-python/bin/pip install --quiet --no-compile ansible-core hypothesis mypy pytest pytest-timeout pytest-xdist \
	  --editable 'daemons/sparkd[requirements]'
	@$(stage) "Unit tests on the oldest Python" .cache/oldest-python/bin/pytest -q $(call processes,python) --dist worksteal -m "not extra" \
	  tests/unit/sparkd tests/unit/latchkeeper tests/unit/probes

# Simulations and random tests

.PHONY: workloads
workloads: tools-check
	@$(stage) "Workload simulations" pytest -q $(call processes,cpu-bound) $(slowest) $(workload_tests)

SIMULATION_SEEDS := 2000
DATA_LOSS_SEEDS := 200
QUEUE_SEEDS := 1000

.PHONY: simulations
simulations: tools-check
	@$(stage) "Simulations-" env SPARKD_FIRST_SEED=$(SEED) SPARKD_SIM_SEEDS=$(SIMULATION_SEEDS) \
	  SPARKD_DATA_LOSS_SEEDS=$(DATA_LOSS_SEEDS) SPARKD_QUEUE_SEEDS=$(QUEUE_SEEDS) \
	  pytest -q $(call processes,cpu-bound) $(slowest) tests/simulation --ignore $(workload_tests)

.PHONY: new-seeds
new-seeds: tools-check-java
	@$(MAKE) simulations SIMULATION_SEEDS=300 DATA_LOSS_SEEDS=30 QUEUE_SEEDS=150
	@$(MAKE) fuzz FUZZ=100000
	@$(MAKE) differential SEQUENCES=200

FUZZ ?= 1000000

.PHONY: fuzz
fuzz: tools-check
	@$(stage) "Fuzzing-" python tests/fuzz/fuzz_rpc.py --inputs $(FUZZ) $(if $(SEED),--seed $(SEED))

SEQUENCES := 1000

.PHONY: differential
differential: tools-check-java
	@$(stage) "Differential test-" env SPARKD_FIRST_SEED=$(SEED) SPARKD_DIFFERENTIAL=$(SEQUENCES) \
	  pytest -q tests/integration/apache/test_differential.py

.PHONY: native-differential
native-differential: tools-check-java-connectors
	@$(stage) "Differential test of the native engine-" env SPARKD_FIRST_SEED=$(SEED) SPARKD_NATIVE_DIFFERENTIAL=full \
	  pytest -q -rP tests/integration/spark/test_native_differential.py

# Playbook and deployment tests

.PHONY: plays
plays: tools-check-haproxy ## Test playbooks and modules with Ansible on this machine
	@$(stage) "Playbook tests" pytest -q $(call processes,python) $(slowest) tests/plays

.PHONY: plays-ci
plays-ci: tools-check-haproxy
	@$(stage) "Playbook tests" pytest -q $(call processes,python) $(slowest) -m "not (gate or slow)" tests/plays

.PHONY: molecule
molecule: tools-molecule ## Test a deployment in containers: SCENARIO=single
	@$(stage) "Molecule $(or $(SCENARIO),default)" scripts/molecule $(or $(SCENARIO),default)

.PHONY: molecule-ci
molecule-ci: tools-molecule
	@$(stage) "Molecule example" scripts/molecule example

.PHONY: vm-test
vm-test:
	@$(stage) "VM test" scripts/vm-test "$(DEBIAN)" "$(FORM)"

# Integration tests

integration_tools := tools-browser-faketime-haproxy-prometheus-connectors-docs
# Runs the integration tests that the argument selects.
define integration_tests
@$(stage) "Spark 3.5" scripts/spark-homes --download 3.5
@$(stage) "Integration tests with short leases" pytest -q $(call processes,lease) --dist loadfile $(slowest) -m "lease and $(1)" tests/integration
@$(stage) "Other integration tests-" pytest -v $(call processes,spark) --dist loadfile $(slowest) -m "not lease and $(1)" tests/integration
endef

.PHONY: downloads
downloads: tools-check-java
	@$(stage) "Downloads" scripts/spark-homes --download

# The other files are not collected, because they may import tools that `make test` does not install.
core_tests = $(sort $(shell grep -rl mark.core tests/integration --include='test_*.py'))
.PHONY: integration-core
integration-core: downloads
	@$(stage) "Core integration tests-" pytest -v $(call processes,mixed) --dist loadfile $(slowest) -m "core and not interop" $(core_tests)

slow_unit_tests = $(sort $(shell grep -rl mark.extra tests/unit tests/simulation --include='test_*.py'))
.PHONY: integration-extra
integration-extra: downloads $(integration_tools)
	@$(stage) "Slow unit tests" pytest -q $(call processes,python) --dist worksteal $(slowest) -m extra $(slow_unit_tests)
	$(call integration_tests,not (core or gate or interop or slow))

# These unit tests generate fewer cases in `make test`, as the simulations do.
random_tests = $(sort $(shell grep -rlE '^from (hypothesis|support.random_budget)' tests/unit --include='test_*.py'))
.PHONY: gate-tests
gate-tests: downloads $(integration_tools) workloads unit-oldest
	@$(stage) "Spark 3.5" scripts/spark-homes --download 3.5
	@$(stage) "Random tests with the full budget" env FULL_RANDOM_TESTS=1 \
	  pytest -q $(call processes,cpu-bound) --dist worksteal $(slowest) $(random_tests) tests/simulation --ignore $(workload_tests)
	@$(stage) "Playbook tests of the gate" pytest -q $(call processes,python) $(slowest) -m gate tests/plays
	@$(stage) "Integration tests of the gate-" pytest -v $(call processes,spark) --dist loadfile $(slowest) -m "gate and not interop" tests/integration

.PHONY: slow
slow: downloads $(integration_tools)
	@$(stage) "Spark 3.5" scripts/spark-homes --download 3.5
	@$(stage) "Slow playbook tests" pytest -q $(call processes,cpu-bound) $(slowest) -m slow tests/plays
	@$(stage) "Slow integration tests-" pytest -v $(slowest) -m "slow and not interop" tests/integration

# These files contain the tests that run on several Spark versions, and the other tests that are marked `interop`.
interop_tests = $(sort $(wildcard tests/integration/*/test_spark_*.py) $(shell grep -rl mark.interop tests/integration --include='test_*.py'))
.PHONY: interop
interop: tools-check-java-browser-haproxy-connectors
	@$(stage) "Interoperability-" scripts/spark-homes pytest $(INTEROP) $(interop_tests)

# Lab scenarios

RUNS := 1

# scripts/lib/lab_scenarios.py defines the scenarios.
.PHONY: lab-test
lab-test: ## Run a scenario on new lab hosts (SCENARIO=faults), or list the scenarios
	@SOAK_SEED="$(SEED)" HOST_LOSS_RUNS="$(RUNS)" scripts/lab-test "$(SCENARIO)"

# Benchmarks

.PHONY: bench
bench: tools-check-java-bench ## Measure failover and throughput of sparkd and Apache's daemons (about an hour)
	@$(stage) "Bench-" python tests/bench/failover $(BENCH)

.PHONY: bench-deploy
bench-deploy: tools-check
	@$(stage) "Deployment bench-" python tests/bench/deployment $(BENCH)

# Manual

.PHONY: docs
docs: tools-docs ## Build the manual in .cache/site; fail if a link is broken
	@$(stage) "Manual-" python scripts/docs

# After a change to the manual, the release gate repeats these tests instead of the stages that also run them.
manual_tests := tests/integration/test_manual.py tests/plays/test_collection.py tests/unit/test_skipped_appends.py \
  $(addprefix tests/unit/drills/reports/,test_report.py test_report_page.py test_results_page.py) \
  $(addprefix tests/unit/repository/,test_commands_are_run.py test_docs.py test_former_names.py test_images.py) \
  $(addprefix tests/unit/scripts/,test_drills_page.py test_generate.py test_make.py test_release.py test_scripts.py) \
  $(addprefix tests/unit/scripts/,test_release_check.py test_release_gate.py test_used_files.py) \
  $(addprefix tests/unit/,install/test_connectors.py plugins/test_options.py preflight/test_schema.py roles/test_defined_names.py)
.PHONY: manual-tests
manual-tests: tools-check-browser docs
	@$(stage) "Code blocks" ruff format --check .
	@$(stage) "Generated files" python scripts/generate --check
	@$(stage) "Tests of the manual-" pytest -q $(call processes,python) --dist loadfile $(slowest) -m "not slow" $(manual_tests)

.PHONY: screenshots
screenshots: tools-browser
	@$(stage) "Screenshots-" python scripts/screenshots "$$URL"

# Release

.PHONY: outdated
outdated: .venv/spark-ha-stamp
	@scripts/outdated $(PINS)

.PHONY: release-gate
release-gate: .venv/spark-ha-stamp
	@scripts/release-gate $(STAGES)

.PHONY: release-check
release-check: .venv/spark-ha-stamp
	@scripts/release-check $(if $(FOR),--for "$(FOR)") $(PARTS)

.PHONY: ci
ci:
	@.ci/run

.PHONY: release
release: .venv/spark-ha-stamp
	@$(stage) "Release-" $(bin)/python scripts/release --repository "$$REPOSITORY"

# Cleaning

.PHONY: clean
clean: ## Remove the caches that tests and tools leave in the checkout
	@rm -rf .cache .ansible .pytest_cache .mypy_cache .ruff_cache .hypothesis *.egg-info
	@find . -name __pycache__ -type d -not -path './.venv/*' -prune -exec rm -rf {} +

.PHONY: clean-all
clean-all: .venv/spark-ha-stamp ## Run clean and down, and also remove the image, the downloads and .venv
	@scripts/lab down -i $(INVENTORY) -e lab_purge=true
	@scripts/lab-security $(INVENTORY) reset
	@$(MAKE) clean
	@rm -rf .venv .lab

.venv/spark-ha-stamp: pyproject.toml
	@scripts/bootstrap
