"""Timelines and failure reports show gRPC's calls as they show RPCs."""

import json
import shutil

import pytest

from tester.report.story.listing import listing_of
from tester.trace.journal_reader import read
from tests.harness.conftest import ROOT
from tests.harness.docs.documents import run
from tests.harness.report_reading import flattened
from tests.harness.verdicts import golden

pytestmark = pytest.mark.slow

FAILING = """
import pytest


@pytest.fixture
def start(own_cluster):
    def start(server):
        cluster = own_cluster(f"shops:{server}")
        cluster.sleep(0.1)
        return cluster, cluster.client("shops:Customer")

    return start


def test_blocking(start):
    _, customer = start("Shop")
    customer.watch(2)  # the pool's only thread has run a generator before it runs the handler
    customer.blocking(10)


def test_future(start):
    start("Shop")[1].with_a_future(10)


def test_aio(start):
    start("AioShop")[1].with_aio(10)


def test_request(start):
    cluster, customer = start("Shop")
    customer.blocking(4)
    cluster.server(0).audit()


def test_dropped(start):
    _, customer = start("Shop")
    customer.drop_channels_and_calls()
    customer.blocking(10)


def test_aborted(start):
    start("Shop")[1].blocking(-1)


def test_crashed(start):
    cluster, customer = start("Shop")
    task = cluster.spawn(customer.blocking, 5000)
    cluster.sleep(1)
    cluster.crash(0)
    task.join()
"""


def test_the_timeline_shows_methods_fields_and_statuses(shop):
    cluster, customer = shop()
    customer.buy_gifts()
    customer.attempt(-1)
    customer.watch(2)
    customer.attempt(5000, 0.1)
    cluster.sleep(0.1)

    events = listing_of(read(cluster.journal), full=True).events
    rows = [f"{'>'.join(event.hosts)} {event.text}" for event in events if event.target or "[" in event.text]

    golden("\n".join(rows))


def test_generated_files_are_not_under_test(shop):
    cluster, _ = shop()

    assert list(cluster.run.options.bundle().files.values()) == ["shops.py"]


@pytest.fixture(scope="module")
def causes(shop_project, tmp_path_factory):
    """What the report of each test in `FAILING` has found."""
    folder = shutil.copytree(shop_project, tmp_path_factory.mktemp("reports") / "project")
    (folder / "pytest.ini").write_text("[pytest]\n")
    (folder / "test_shops.py").write_text(FAILING)
    printed, _ = run(ROOT, "pytest -n 0 --seed 1 -v", folder=folder)
    assert "7 failed" in printed, printed
    files = folder.glob(".raftlab/failures/test_*/cause.json")
    return {file.parent.name.partition("-")[0]: json.loads(file.read_text("utf-8")) for file in files} | {"": printed}


@pytest.mark.parametrize("test", ["test_blocking", "test_future", "test_aio", "test_dropped"])
def test_the_chain_follows_a_value_through_a_reply(causes, test):
    chain = json.dumps(causes[test], ensure_ascii=False)

    assert "price = request.count * 3 + 100 // request.count" in chain


def test_the_chain_follows_a_value_through_a_request(causes):
    assert "doubled = wanted * 2" in json.dumps(causes["test_request"])


def test_a_message_is_shown_with_its_fields(causes):
    assert "Bill(price=65, is_paid=False)" in causes[""]


def test_a_thread_that_dies_of_a_failed_call_is_told_which_call_and_why(causes):
    aborted, crashed = (json.dumps(causes[test]) for test in ("test_aborted", "test_crashed"))

    assert "server 0 answered Buy(count=-2, items=[], gifts={}) with INVALID_ARGUMENT(details='too few')" in aborted
    assert "fails with UNAVAILABLE: Socket closed; server 0 had crashed" in crashed
    assert "_InactiveRpcError: INVALID_ARGUMENT: too few at shops.py:" in flattened(causes[""])
