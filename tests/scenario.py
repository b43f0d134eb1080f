"""The test behind `tester scenario`. It gives no points, and pytest runs it only if you name this file."""

import pytest

from tester.commands.scenario.settings import OFFERED, Settings
from tester.commands.scenario.stage import Stage


def pytest_generate_tests(metafunc):
    """Takes the settings from the command line, as in test_scenario[leader-churn,rate=50]."""
    cases = [word.partition("::test_scenario[")[2].removesuffix("]") for word in metafunc.config.args]
    metafunc.parametrize("settings", list(filter(None, cases)) or list(OFFERED))


@pytest.mark.timeout(0)
def test_scenario(lab_run, settings):
    Stage(lab_run, Settings.parse(settings)).play()
