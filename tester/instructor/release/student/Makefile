# make setup   the lab and what it needs, into .venv
# make 2A      the tests of part 2A; other parts likewise, each with RUNS seeds of each test (make 2A RUNS=20)
# make all     the tests of all parts
# make clean   remove what was installed and generated here

PYTHON ?= python3
VENV := .venv
BIN := $(VENV)/bin
# A Python that you name is used. Otherwise install.py looks for one that is new enough.
WHICH_PYTHON := $(if $(filter file,$(origin PYTHON)),,--this-python)
PARTS := @PARTS@
RUNS := 1

.PHONY: help setup all clean $(PARTS)

help:
	@grep -E '^# make' Makefile | sed 's/^# //'

setup:
	@$(PYTHON) install.py $(if $(filter setup,$(MAKECMDGOALS)),,--quiet) $(WHICH_PYTHON)

$(PARTS): setup
	$(BIN)/pytest -m $@ --runs $(RUNS) -n auto

all: setup
	$(BIN)/pytest --runs $(RUNS) -n auto

clean:
	rm -rf .venv *.egg-info .raftlab .pytest_cache build dist
