import pytest


@pytest.fixture(autouse=True)
def no_notes_on_busy_threads(monkeypatch):
    """Silences the plugin's note, which bypasses pytest's capture. Many servers in these tests spin on purpose."""
    monkeypatch.setattr("labrpc.virtual.busy_threads.busy_listeners", [])
