# Runs the project's checks on Linux, and follows a student's first steps on macOS and Windows.
name: CI
"on":
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 4 * * 1"
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true
defaults:
  run:
    shell: bash

jobs:
  linux:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    # .ci/run installs Debian's packages, so it needs Debian and root.
    container:
      image: python:3.15-bookworm
      # The sandbox creates namespaces and mounts. Some tests wait until orphaned processes have been reaped.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests of earlier releases need the whole history
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3 # .ci/run gets an old Python with micromamba, for the tests of install.py
        with:
          init-shell: none
      - name: Give the checkout to root, because git refuses another user's repository
        run: chown -R root:root .
      - name: Permit the user namespaces of the sandbox, which Ubuntu restricts
        run: echo 0 > /proc/sys/kernel/apparmor_restrict_unprivileged_userns
      - name: Once a week, use the newest dependencies, because simulated gRPC relies on a private interface of grpcio
        if: github.event_name == 'schedule'
        run: |
          make constraints clean
          git diff constraints.txt
      - run: .ci/run
      - name: Once a week, run the weekly checks
        if: github.event_name == 'schedule'
        run: make weekly

  student:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: macos-latest, python: python3, programs: bin }
          - { os: windows-latest, python: python, programs: Scripts }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    env:
      PYTHON: ${{ matrix.python }}
      ACTIVATE: ../lab/.venv/${{ matrix.programs }}/activate
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - name: Create a lab
        run: $PYTHON -m raftlab.new ../lab
      - name: Set up the lab from scratch, as a partner who clones it does
        run: |
          cd ../lab
          rm -rf .venv
          $PYTHON install.py
      - name: The starter code fails, and the report says what to write
        run: |
          # shellcheck source=/dev/null
          source "$ACTIVATE"
          cd ../lab
          code=0
          pytest -m 2A --seed 1 | tee "$RUNNER_TEMP/report.txt" || code=$?
          test "$code" = 1
          grep "Raft.get_state is not implemented yet" "$RUNNER_TEMP/report.txt"
      - name: Write the code from handout 0
        run: |
          # shellcheck source=/dev/null
          source "$ACTIVATE"
          python -m tests.harness.raftlab.handout_0 ../lab
      - name: The first test passes
        run: |
          # shellcheck source=/dev/null
          source "$ACTIVATE"
          cd ../lab
          pytest -k test_initial_election --seed 1 -s
      - name: The autograder gives points for that test, but not for the whole part
        run: |
          # shellcheck source=/dev/null
          source "$ACTIVATE"
          cd ../lab
          echo 'timezone = "Europe/Berlin"' > ../course.toml
          code=0
          tester check --course ../course.toml --parts 2A --runs 1 | tee "$RUNNER_TEMP/points.txt" || code=$?
          test "$code" = 1
          grep -E "\b[1-9][0-9]* of [0-9]+ points" "$RUNNER_TEMP/points.txt"
