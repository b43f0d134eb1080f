"""What a course wants, which seeds there are, who is late, what that comes to."""

from __future__ import annotations

import datetime
import json
import time
import tomllib
import unicodedata
from collections.abc import Sequence
from fractions import Fraction
from pathlib import Path

import pytest

from labrpc.errors import UsageError
from tester.base.course_table import CourseTable
from tester.course.grading.job_plan import check_runs, jobs_of
from tester.course.settings import course_rules
from tester.course.settings.course_rules import Rules
from tester.course.settings.days_late import days_in
from tester.course.settings.grading_options import graded_here
from tester.course.settings.point_rules import LateRule, TestRule
from tester.course.settings.run_counts import FEW_RUNS, STORM_RUNS
from tester.course.settings.seeds import HiddenSeeds, PublicSeeds, read_secret, read_seeds
from tester.course.submission.read_submission import digest_of
from tester.course.submission.submission import Submission
from tester.engine.graded import graded_tests
from tester.instructor.roster.downloads.one_for_each_student import HandIn
from tester.instructor.roster.downloads.read_download import take_all
from tests.harness.courses import rules_from, rules_in
from tests.harness.tester.course.a_class import ROOT
from tests.harness.tester.instructor.recorded import by_commit, by_file


def course(text: str, **options: object) -> Rules:
    return rules_from(tomllib.loads(text), **options)  # type: ignore[arg-type]


def rule(found: Rules, test: str) -> TestRule:
    return next(each for each in found.tests if each.test == test)


# ------------------------------------------------------------------ course.toml


def test_the_example_loads_and_says_what_its_comments_say():
    found = rules_in(ROOT / "docs" / "course.toml")
    assert found.name == "Distributed Systems"
    assert found.parts == ("2A", "2B", "3A")
    backup, put = rule(found, "test_backup"), rule(found, "test_reliable_put")
    assert (backup.points, backup.policy, backup.threshold, backup.runs) == (15, "threshold", 0.9, 20)
    assert backup.visibility == "after_due_date"
    assert (backup.earned(18), backup.earned(17)) == (15, 0)
    assert (put.policy, put.runs, put.visibility) == ("fraction", 10, "visible")
    assert found.late == LateRule(10, 50, 1)
    assert found.due_date() == datetime.datetime.fromisoformat("2030-10-01T23:59:00+02:00")


def test_without_a_file_every_run_must_pass_for_the_points_in_the_tests():
    found = rules_in(None)
    assert found.parts == ("2A", "2B", "2C", "2D", "3A", "3B", "4A", "4B")
    assert {each.runs for each in found.tests} == {1, FEW_RUNS, STORM_RUNS}
    assert rule(found, "test_initial_election").points == 10
    assert rule(found, "test_many_elections").earned(FEW_RUNS - 1) == 0
    assert found.points_of("2A") == sum(test.points for test in graded_tests("2A")) > 10
    assert rules_in(None, parts=["2B", "2A"], runs=3).parts == ("2A", "2B")


def test_parts_that_are_not_handed_out_yet_do_not_count(monkeypatch):
    monkeypatch.setattr(course_rules, "graded_parts", lambda: ["2A", "2B"])
    assert rules_in(None).parts == ("2A", "2B")
    assert course('parts = ["2B", "2C"]\n[test.test_persist_basic]\npoints = 3').parts == ("2B",)


def test_what_skips_the_graders_world_is_not_graded():
    assert [test.name for test in graded_tests("3A") if test not in graded_here("3A")] == ["test_memory_many_clients"]


def test_a_part_goes_before_the_course_and_a_test_before_its_part():
    found = course(
        'runs = 5\npolicy = "fraction"\n[part.2A]\nruns = 7\npolicy = "threshold"\nthreshold = 0.5\n'
        '[test.test_re_election]\npolicy = "all"\nvisibility = "hidden"\nruns = 2'
    )
    assert rule(found, "test_initial_election") == TestRule(
        "2A", "test_initial_election", 10, 7, "threshold", 0.5, all_runs=False, risk_cost=0.2
    )
    assert rule(found, "test_re_election") == TestRule(
        "2A", "test_re_election", 10, 2, "all", 1.0, "hidden", all_runs=False, risk_cost=0.2
    )
    assert rule(found, "test_basic_agree").policy == "fraction"


def test_policies_are_exact():
    assert TestRule("2A", "t", 0.1, 3, "fraction").earned(1) == Fraction(1, 30)
    third = TestRule("2A", "t", 10, 10, "threshold", 0.7)
    assert (third.earned(7), third.earned(6)) == (10, 0), "7/10 is not below 0.7"
    with pytest.raises(UsageError, match="4 runs of t passed, but there are only 3"):
        TestRule("2A", "t", 1, 3).earned(4)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("name = 1", "course.toml: name is 1, not a text"),
        ("run = 3", "course.toml: run is not a key of course.toml; did you mean runs?"),
        ("runs = 0", "course.toml: runs is 0, not a whole number in 1..100000"),
        ("runs = true", "runs is True, not a whole number"),
        ("runs = 1.5", "runs is 1.5, not a whole number"),
        ('parts = ["2E"]', "parts names '2E', not one of 1A, 2A"),
        ("parts = []", "parts is [], not a list"),
        ('policy = "some"', "policy is 'some', not one of all, fraction, threshold"),
        ('[part.2A]\npolicy = "threshold"', 'part.2A.policy is "threshold", which needs a threshold'),
        ("threshold = 0", "threshold is 0, not a number above 0, at most 1"),
        ("threshold = nan", "threshold is nan, not a number"),
        ("[part.2A]\nrunns = 3", "part.2A.runns is not a key of course.toml; did you mean runs?"),
        ("[part.9Z]", "part.9Z: there is no part 9Z"),
        (
            "[test.test_re_elektion]",
            "test.test_re_elektion: there is no graded test test_re_elektion; did you mean test_re_election?",
        ),
        ("[test.test_re_election]\npoints = -1", "test.test_re_election.points is -1, not a number in 0.."),
        ('[test.test_re_election]\npoints = "5"', "test.test_re_election.points is '5'"),
        ("part = 3", "part is 3, not a table; write [part]"),
        ('part = ["2A"]', "part is ['2A'], not a table; write [part], or parts = … for a list"),
        ("[part]\n2A = 3", "part.2A is 3, not a table; write [part.2A]"),
        ('visibility = "seen"', "visibility is 'seen', not one of visible, hidden"),
        ("due = 2026-10-01", "due is 2026-10-01, not a time with an offset"),
        ("due = 2026-10-01T10:00:00", "not a time with an offset from UTC, such as"),
        ("[late]\npercent_per_day = 101", "late.percent_per_day is 101, not a number in 0..100"),
        ("[late]\nper_day = 1", "late.per_day is not a key of course.toml; did you mean percent_per_day?"),
        ("[late]\nrisk_cost = 1", "late.risk_cost belongs at the top of the file"),
        ('[part.2A]\ntimezone = "UTC"', "part.2A.timezone belongs at the top of the file"),
        ("slip_days = 2", "slip_days belongs under [late]"),
        ("late = 5", "late is 5, not a table"),
    ],
)
def test_a_mistake_is_told_with_the_keys_path(text, expected):
    with pytest.raises(UsageError) as caught:
        course(text)
    assert expected in str(caught.value)


@pytest.mark.parametrize(
    "text", ['rules = ["in-order"]', "rules.in-order = false", "part.2A.points = 50", "test.test_idle.rules = []"]
)
def test_a_wish_that_has_no_key_is_answered_with_the_keys_that_exist(text):
    with pytest.raises(UsageError, match=r"`risk_cost = 0`.*`points = 0`.*`of = 100`"):
        course(text)


def test_each_key_of_the_example_is_sent_back_to_its_place():
    example = tomllib.loads((ROOT / "docs/course.toml").read_text(encoding="utf-8"))
    for key in [*example["late"], *example.keys() - {"part", "test", "late"}]:
        with pytest.raises(UsageError, match="belongs"):
            CourseTable({key: 1}, "", "other.").done()


def test_parts_by_other_rules_than_before_are_known():
    before = course("runs = 3\n[late]\npercent_per_day = 10", parts=["2A", "2B"])
    for text, changed in (
        ("runs = 3\n[late]\npercent_per_day = 10", []),
        ("runs = 3\n[late]\npercent_per_day = 20", ["2A"]),
        ("runs = 3\n[late]\npercent_per_day = 10\n[part.2A]\nruns = 2", ["2A"]),
    ):
        now = course(text, parts=["2A", "3A"])
        assert now.changed_since(json.loads(json.dumps(before.as_json()))) == changed
        assert now.changed_since({}) == []


def test_tests_that_a_release_has_added_to_a_part_are_known():
    now = course("", parts=["2A", "2B"])
    first, *added = [rule.test for rule in now.of_part("2A")]
    before = json.loads(json.dumps(now.without([*added, *(rule.test for rule in now.of_part("2B"))]).as_json()))
    assert now.added_since(before) == added, "2B is new as a whole, so its tests are graded"
    assert [rule.test for rule in now.without(added).of_part("2A")] == [first]
    assert now.added_since({}) == []
    before["tests"][0]["points"] = 60
    assert [(rule.test, rule.points) for rule in now.as_begun(before).of_part("2A")] == [(first, 60)]
    assert now.as_begun(before).of_part("2B") == now.of_part("2B")


def test_files_that_are_no_toml_are_told(tmp_path):
    (tmp_path / "c.toml").write_text("name =")
    (tmp_path / "d.toml").write_bytes("runs = 3\rname = 'Zürich'".encode("cp1252"))
    for path, expected in (
        (tmp_path / "c.toml", "is not TOML"),
        (tmp_path / "d.toml", r"is not UTF-8 \(byte 18\); save it as UTF-8"),
        (tmp_path / "none", "cannot be read"),
    ):
        with pytest.raises(UsageError, match=expected):
            rules_in(path)


# ------------------------------------------------------------------ lateness


@pytest.mark.parametrize(
    ("days", "taken"),
    [(0, 0), (0.04, 0), (1 / 24, 0), (0.05, 10), (1, 10), (1.0001, 20), (4.5, 50), (5, 50), (400, 50)],
)
def test_each_day_that_has_begun_costs_up_to_the_most(days, taken):
    assert LateRule(10, 50, 1).taken(Fraction(100), days) == taken


@pytest.mark.parametrize("hours", [1, 2, 7, 24, 25, 48])
def test_the_whole_grace_is_free_and_a_second_more_is_not(hours):
    late = LateRule(10, 100, hours)
    assert late.taken(Fraction(100), days_in(hours * 3600)) == 0
    assert late.taken(Fraction(100), days_in(hours * 3600 + 1)) == 10 * (hours // 24 + 1)


def taken(name: str, committed_at: float | None = None) -> HandIn:
    return HandIn(Submission(name, "d", {}), committed_at)


def days_of(found: Sequence[HandIn]) -> dict[str, float]:
    return {each.original: each.result.days_late for each in found if isinstance(each.result, Submission)}


def test_a_file_says_who_is_late(tmp_path):
    path = tmp_path / "s.csv"
    path.write_text("\ufeffname,days_late\nann, 1.5\n\nzed,0\n")
    found, strange = by_file(path, rules_in(None), [taken("ann"), taken("bob")])
    assert days_of(found) == {"ann": 1.5, "bob": 0.0}
    assert strange == [f"{path}, line 4 has no effect, because nobody is called zed"]
    due = course("due = 2026-10-01T12:00:00+02:00", parts=["2A"])
    path.write_text("email,timestamp,name\nx,2026-10-02T22:00:00Z,ann\ny,2026-09-01T00:00:00Z,bob\n")
    assert days_of(by_file(path, due, [taken("ann"), taken("bob")])[0]) == {"ann": 1.5, "bob": 0.0}


@pytest.mark.slow
def test_a_name_is_the_same_however_its_accents_are_written(tmp_path):
    """macOS writes o and two dots, most else one letter."""
    one, two = (unicodedata.normalize(form, "J\xf6rg") for form in ("NFC", "NFD"))
    for name in (one, two):
        (tmp_path / name / "raft").mkdir(parents=True)
        (tmp_path / name / "raft" / "x.py").write_text("")
    found = [take_all([str(tmp_path / name)]) for name in (one, two)]
    assert found[0][0].result == found[1][0].result
    for name in (one, two):
        (tmp_path / "s.csv").write_text(f"name,days_late\n{name},3\n", encoding="utf-8")
        late, strange = by_file(tmp_path / "s.csv", rules_in(None), found[1])
        assert (days_of(late), strange) == ({one: 3.0}, [])


def test_a_due_date_that_is_still_to_come_is_doubted(tmp_path, monkeypatch):
    """Whoever copies the example and forgets the date would grade everybody as on time."""
    due = course("due = 2030-10-01T23:59:00+02:00", parts=["2A"])
    (tmp_path / "s.csv").write_text("name,timestamp\nann,2027-10-01T00:00:00Z\n")
    for now, expected in ((due.due[("2A")].timestamp() - 1, 1), (due.due["2A"].timestamp(), 0)):
        monkeypatch.setattr(time, "time", lambda now=now: now)
        for _, said in (
            by_commit(due, [taken("ann", 1.0)]),
            by_file(tmp_path / "s.csv", due, [taken("ann")]),
        ):
            assert [text for text in said if "is not due until 2030-10-01 23:59:00+02:00" in text] == said
            assert len(said) == expected


def test_commits_say_who_is_late():
    due = course("due = 1970-01-02T00:00:00Z\nlate.percent_per_day = 10", parts=["2A"])
    found, [doubt] = by_commit(due, [taken("ann", 2.25 * 86400), taken("bob")])
    assert days_of(found)["ann"] == 1.25
    assert doubt.startswith("withheld: bob (2A): no list says when the work was submitted")


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("", "is empty; save the list again, with a first line that names the columns"),
        ("name\nann", "the first line must name the columns"),
        ("name,days_late\nann,late\nbo,x\n", "line 2: 'late' is not a number of days"),
        ("name,days_late\nann,nan\nbo,x\n", "'nan' is not a number of days"),
        ("name,days_late\nann,1,2\n", "line 2: the line has 3 cells, but there are only 2 columns"),
        ("name,timestamp\nann,2026-10-02\n", "needs the due date; add a line such as `due = 2030"),
    ],
)
def test_a_mistake_in_the_file_is_told_with_its_line(tmp_path, text, expected):
    (tmp_path / "s.csv").write_text(text)
    with pytest.raises(UsageError) as caught:
        by_file(tmp_path / "s.csv", rules_in(None), [taken("ann")])
    assert expected in str(caught.value)


def test_parts_due_at_different_times_have_no_due_date():
    two = course("[part.2A]\ndue = 2026-10-01T00:00:00Z\n[part.2B]\ndue = 2026-11-01T00:00:00Z", parts=["2A", "2B"])
    with pytest.raises(UsageError, match="different due dates"):
        two.due_date()
    assert rules_in(None).due_date() is None


# ------------------------------------------------------------------ seeds


SECRET = b"correct horse battery staple"


def test_hidden_seeds_are_of_the_submission_the_test_and_the_run():
    seeds = HiddenSeeds(SECRET)
    drawn = {seeds.seed(d, t, r) for d in ("a", "b") for t in ("x", "y") for r in range(50)}
    assert len(drawn) == 200
    assert all(0 <= seed < 1 << 63 for seed in drawn)
    assert max(drawn) >= 1 << 62
    assert seeds.seed("a", "x", 0) == HiddenSeeds(SECRET).seed("a", "x", 0)
    assert seeds.seed("a", "x", 0) != HiddenSeeds(SECRET + b".").seed("a", "x", 0)


@pytest.mark.slow
def test_the_secret_is_in_nothing_that_is_shown():
    seeds = HiddenSeeds(SECRET)
    assert SECRET.decode() not in f"{seeds!r} {seeds.fingerprint}"
    assert seeds.fingerprint == HiddenSeeds(SECRET).fingerprint != HiddenSeeds(SECRET + b".").fingerprint


@pytest.mark.slow
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_rules_seeds_and_secret_are_the_same_in_the_encoding_of_any_editor(tmp_path, encoding):
    path = tmp_path / "file"
    path.write_bytes(
        'name = "Distributed\N{NO-BREAK SPACE}Systems, Zürich"\r\nruns\N{NO-BREAK SPACE}= 3\r\n'.encode(encoding)
    )
    found = rules_in(path)
    assert (found.name, found.tests[0].runs) == ("Distributed Systems, Zürich", 3)
    path.write_bytes('runs = 3\rname = "x"\r'.encode(encoding))
    assert rules_in(path).name == "x", "with the line ends of old Macs"
    path.write_bytes("1\r\n2\r\n".encode(encoding))
    assert read_seeds(path).seeds == (1, 2)
    for secret in (SECRET, "Zürich, Zürich, Zürich".encode()):
        path.write_bytes(f"{secret.decode()}\r\n".encode(encoding))
        assert read_secret(path).fingerprint == HiddenSeeds(secret).fingerprint


@pytest.mark.slow
def test_a_secret_may_be_bytes_that_are_no_text(tmp_path):
    for secret in (bytes(range(128, 160)), b"\xff\xfe" + bytes(range(1, 31)), b"\xff\xfe" + bytes(range(128, 159))):
        (tmp_path / "secret").write_bytes(secret)
        assert read_secret(tmp_path / "secret").fingerprint == HiddenSeeds(secret.strip()).fingerprint


@pytest.mark.slow
def test_a_secret_that_can_be_guessed_is_refused(tmp_path):
    (tmp_path / "secret").write_text("short\n")
    with pytest.raises(UsageError, match="5 characters, but needs 16"):
        read_secret(tmp_path / "secret")
    with pytest.raises(UsageError, match="cannot be read"):
        read_secret(tmp_path / "none")
    (tmp_path / "secret").write_bytes(SECRET + b"\r\n")
    assert read_secret(tmp_path / "secret").fingerprint == HiddenSeeds(SECRET).fingerprint


def test_public_seeds_come_from_a_file(tmp_path):
    path = tmp_path / "seeds"
    path.write_text("# of this year\n7\n\n0x10  # sixteen\n9223372036854775807\n")
    assert read_seeds(path).seeds == (7, 16, (1 << 63) - 1)
    for text, expected in (
        ("x", "line 1: x is not a number"),
        ("-1", "seed -1 is not in 0.."),
        (str(1 << 63), "is not in 0.."),
        ("1\n1", "seed 1 occurs twice"),
        ("", "there are no seeds"),
    ):
        path.write_text(text)
        with pytest.raises(UsageError, match=expected):
            read_seeds(path)


# ------------------------------------------------------------------ jobs and points


def a_submission(name: str, *packages: str, days_late: float = 0.0) -> Submission:
    files = {f"{package}/__init__.py": name.encode() for package in packages}
    return Submission(name, digest_of(files), files, days_late=days_late)


def test_jobs_are_of_the_parts_that_there_is_something_for():
    found = rules_in(None, parts=["2A", "3A", "4A"], runs=2)

    def parts(*packages: str) -> list[str]:
        return sorted({job.part for job in jobs_of(found, [a_submission("s", *packages)], PublicSeeds([1, 2]))})

    assert parts("raft", "kvraft") == ["2A", "3A", "4A"]
    assert parts("raft") == ["2A"]
    assert parts("kvraft") == ["3A"]
    twice = [a_submission("s", "raft"), a_submission("s", "raft")]
    jobs = list(jobs_of(found, twice, PublicSeeds([5, 6])))
    tests = len(found.of_part("2A"))
    assert len(jobs) == 2 * tests, "equal submissions are run once"
    assert [(job.run, job.seed) for job in jobs] == [(0, 5)] * tests + [(1, 6)] * tests


def test_more_runs_than_seeds_are_told():
    with pytest.raises(UsageError, match=r"8 runs .* has only 2; add seeds, or use --runs 2"):
        check_runs(rules_in(None), PublicSeeds([1, 2]))
    check_runs(rules_in(None), HiddenSeeds(SECRET))


def test_docs_name_every_key_of_course_toml():
    """What the example does not show, nobody finds."""
    text = (Path(ROOT) / "docs" / "course.toml").read_text(encoding="utf-8")
    keys = ["name", "parts", "runs", "due", "policy", "threshold", "visibility", "points", "percent_per_day"]
    keys += ["most_percent", "grace_hours"]
    assert [key for key in keys if f"\n{key} = " not in text] == []


@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("threshold = 0.9", ["threshold"]),
        ('threshold = 0.9\n[part.2B]\npolicy = "threshold"\n[part.2C]\nthreshold = 0.5', ["part.2C.threshold"]),
        ("[late]\ngrace_hours = 1", ["[late]"]),
    ],
)
def test_a_setting_without_effect_is_named(text, named):
    rules = rules_from(tomllib.loads(text), ["2A"])
    assert [each.removeprefix("course.toml: ").split()[0] for each in rules.unused] == named
