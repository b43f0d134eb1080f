# Run `make help` to list the targets. It prints the description on each target's line, under the headings in this file.

PYTHON ?= python3
VENV := .venv
BIN := $(VENV)/bin
# A Python that you name is used. Otherwise install.py looks for one that is new enough.
WHICH_PYTHON := $(if $(filter file,$(origin PYTHON)),,--this-python)
PARTS := @PARTS@
RUNS := 1

.PHONY: help setup all clean $(PARTS)

.DEFAULT_GOAL := help

##@ Running the tests (add RUNS=20 to run each test with 20 different seeds)

$(PARTS): setup ## Run the tests of one part, for example: make @FIRST@
	$(BIN)/pytest -m $@ --runs $(RUNS) -n auto

all: setup ## Run the tests of all parts.
	$(BIN)/pytest --runs $(RUNS) -n auto

##@ Managing the lab

setup: ## Install what the lab needs in .venv, or repair that folder.
	@$(PYTHON) install.py $(if $(filter setup,$(MAKECMDGOALS)),,--quiet) $(WHICH_PYTHON)

clean: ## Remove .venv, the caches and the saved runs. Your code stays.
	rm -rf .venv *.egg-info .raftlab .pytest_cache build dist

help: ## List these targets.
	@awk -F ':.*## ' '/^##@ / { printf "%s%s\n", gap, substr($$0, 5); gap = "\n" } \
	    /^[^\t ]+:.*## / { printf "  %-6s %s\n", ($$1 ~ /PARTS/ ? "PART" : $$1), $$2 }' Makefile
	@printf '\nThe parts are %s.\n' '$(PARTS)'
