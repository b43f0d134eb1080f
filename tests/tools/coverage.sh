#!/usr/bin/env bash
# Lists the lines that have changed since a commit, and that no test runs: tests/tools/coverage.sh COMMIT [TESTS…]
set -euo pipefail
cd "$(dirname "$0")/../.."
since=${1:?name the commit to compare with, such as origin/main}
shift
git cat-file -e "$since^{commit}"
export PATH=$PWD/.venv/bin:$PATH COVERAGE_ROOT=$PWD COVERAGE_RCFILE=$PWD/tests/tools/coverage.toml
coverage erase
# Tracing can make a test exceed a time limit, so a failed test does not stop the report.
coverage run -m pytest -p tests.harness.suite --seed 1 -n auto --dist loadfile --timeout 900 "${@:-tests}" || true
coverage combine -q
coverage xml -q -o .venv/coverage.xml
diff-cover .venv/coverage.xml --compare-branch "$since" --include-untracked
