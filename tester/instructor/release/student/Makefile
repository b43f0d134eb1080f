# make setup   the lab and what it needs, into .venv
# make 2A      the tests of part 2A; other parts likewise, each with RUNS seeds of each test (make 2A RUNS=20)
# make all     the tests of all parts
# make clean   remove what was installed and generated here

PYTHON ?= python3
VENV := .venv
BIN := $(VENV)/bin
READY := $(VENV)/ready
PARTS := @PARTS@
RUNS := 1

.PHONY: help setup all clean $(PARTS)

help:
	@grep -E '^# make' Makefile | sed 's/^# //'

setup: $(READY)

$(PARTS): $(READY)
	$(BIN)/pytest -m $@ --runs $(RUNS) -n auto

all: $(READY)
	$(BIN)/pytest --runs $(RUNS) -n auto

$(READY): pyproject.toml constraints.txt $(wildcard .harness/*.whl)
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 11))' || \
	    { echo "the lab needs Python 3.11 or newer; name one with: make $(MAKECMDGOALS) PYTHON=python3.11"; exit 1; }
	@echo 'setting up $(VENV)'
	$(PYTHON) -m venv $(VENV)
	$(BIN)/python -m pip install -q --disable-pip-version-check -c constraints.txt -e .
	@touch $(READY)

clean:
	rm -rf .venv *.egg-info .raftlab .pytest_cache build dist
