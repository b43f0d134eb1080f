"""The rules for honest clerks: each catches a clerk that breaks it, and none accuses a correct but unusual clerk."""

from __future__ import annotations

import pytest

from kvraft import Err, GetArgs, GetReply, PutArgs, PutReply
from labrpc.base.verdict import Rule, Verdict
from labrpc.errors import InvariantViolation
from labrpc.wire.codec import Record, encode
from labrpc.wire.journal import Controlled, Delivered, Dropped, Journal, Reported, Returned, Sent
from tester.judge.clerk_rules import (
    CERTAIN_NO_KEY,
    CERTAIN_VERSION,
    JUSTIFIED_MAYBE,
    KNOWN_RESULT,
    ONE_HOLDER,
    TOLD_RESULT,
    ClerkRules,
)
from tester.porcupine import KvInput, KvOutput
from tests.harness.verdicts import breaks

GET = KvInput("get", "k")
PUT = KvInput("put", "k", "v", 1)
PUT_ARGS = PutArgs("k", "v", 1)


class Wire:
    """Passes hand-made messages of clerk 0 to the rules."""

    now = 2_500_000_000

    def __init__(self) -> None:
        self.count = 0
        self.rules = ClerkRules(self)  # type: ignore[arg-type]
        self.rules.begin("c0")
        self.journal = Journal()
        self.journal.listeners.append(self.rules.observe)

    def rule_broken(self, verdict: Verdict) -> None:
        raise verdict.error(InvariantViolation)

    def attempt(self, args, reply=None, *, arrives: bool = True, method: str | None = None, clerk: str = "c0") -> None:
        """A request and, unless it is None, the reply to it."""
        method = method or ("KV.get" if isinstance(args, GetArgs) else "KV.put")
        self.count += 1
        request = self.count
        self.journal.append(Sent(0, request, 0, clerk, 1, "2", method, encode(args)))
        if reply is not None:
            self.count += 1
            self.journal.append(Sent(0, self.count, request, "2", 1, clerk, method, encode(reply)))
            self.journal.append(Delivered(0, self.count) if arrives else Dropped(0, self.count, "lost"))

    def refuses(self, asked: KvInput, result: KvOutput, rule: Rule) -> None:
        self.journal.append(Returned(0, "c0", 1, encode(None)))
        with pytest.raises(InvariantViolation) as caught:
            self.rules.judge("c0", asked, result)
        verdict = Verdict.of(caught.value)
        assert (verdict.rule, verdict.hosts, verdict.blamed_event) == (rule.name, ("c0",), len(self.journal))
        sent = [event for number, event in enumerate(self.journal, 1) if number in verdict.events[:-1]]
        assert all(type(event) is Sent for event in sent)
        if rule in (CERTAIN_VERSION, JUSTIFIED_MAYBE):
            assert [event.source for event in sent] == ["c0", "2"]
        assert verdict.facts == {"key": "k", "call": asked.op, "is_refused": result.err == "VERSION"}

    def accepts(self, asked: KvInput, result: KvOutput) -> None:
        self.rules.judge("c0", asked, result)
        assert not self.rules._requests
        assert not self.rules._replies


def test_a_get_that_a_server_answered_is_fine():
    wire = Wire()
    wire.attempt(GetArgs("k"))
    wire.attempt(GetArgs("k"), GetReply("v", 2, Err.OK))
    wire.accepts(GET, KvOutput("OK", "v", 2))


@pytest.mark.parametrize("result", [KvOutput("OK", "v", 1), KvOutput("OK", "w", 2), KvOutput("NO_KEY")])
def test_a_get_must_be_what_a_server_said(result):
    wire = Wire()
    wire.attempt(GetArgs("k"), GetReply("v", 2, Err.OK))
    wire.refuses(GET, result, TOLD_RESULT)


def test_a_reply_that_did_not_arrive_is_none():
    wire = Wire()
    wire.attempt(GetArgs("k"), GetReply("v", 2, Err.OK), arrives=False)
    wire.refuses(GET, KvOutput("OK", "v", 2), TOLD_RESULT)


def test_a_reply_about_another_key_or_of_an_earlier_operation_is_none():
    wire = Wire()
    wire.attempt(GetArgs("k"), GetReply("v", 2, Err.OK))
    wire.accepts(GET, KvOutput("OK", "v", 2))
    wire.rules.begin("c0")
    wire.attempt(GetArgs("other"), GetReply("v", 2, Err.OK))
    wire.refuses(GET, KvOutput("OK", "v", 2), TOLD_RESULT)


def test_another_clerks_reply_is_none():
    wire = Wire()
    wire.rules.begin("c1")
    wire.attempt(GetArgs("k"), GetReply("v", 2, Err.OK), clerk="c1")
    wire.refuses(GET, KvOutput("OK", "v", 2), TOLD_RESULT)


@pytest.mark.parametrize("err", [Err.OK, Err.NO_KEY, Err.VERSION])
def test_a_put_that_a_server_answered_is_fine(err):
    wire = Wire()
    wire.attempt(PUT_ARGS, PutReply(Err.WRONG_LEADER))
    wire.attempt(PUT_ARGS, PutReply(err))
    wire.accepts(PUT, KvOutput(str(err)))


@pytest.mark.parametrize("result", ["OK", "NO_KEY", "MAYBE"])
def test_a_put_must_be_what_a_server_said(result):
    wire = Wire()
    wire.attempt(PUT_ARGS)
    wire.attempt(PUT_ARGS, PutReply(Err.WRONG_LEADER))
    wire.refuses(PUT, KvOutput(result), TOLD_RESULT)


def test_a_put_under_another_version_is_another_put():
    wire = Wire()
    wire.attempt(PutArgs("k", "v", 2), PutReply(Err.OK))
    wire.refuses(PUT, KvOutput("OK"), TOLD_RESULT)


def test_a_students_message_may_say_more():
    wire = Wire()
    fields = {"key": "k", "value": "v", "version": 1, "client": 7}
    wire.attempt(Record("PutArgs", fields), PutReply(Err.OK))
    wire.accepts(PUT, KvOutput("OK"))


def test_what_was_sent_between_operations_backs_nothing():
    wire = Wire()
    wire.attempt(GetArgs("k"), GetReply("v", 2, Err.OK))
    wire.accepts(GET, KvOutput("OK", "v", 2))
    wire.attempt(GetArgs("k"), GetReply("v", 2, Err.OK))  # of a thread that came too late
    wire.rules.begin("c0")
    wire.refuses(GET, KvOutput("OK", "v", 2), TOLD_RESULT)
    assert wire.rules.requests == {"c0": 2}


def test_an_only_attempt_is_never_maybe():
    wire = Wire()
    wire.attempt(PUT_ARGS, PutReply(Err.VERSION))
    wire.refuses(PUT, KvOutput("MAYBE"), JUSTIFIED_MAYBE)


def test_after_an_attempt_without_answer_a_refusal_is_maybe():
    wire = Wire()
    wire.attempt(PUT_ARGS, PutReply(Err.OK), arrives=False)
    wire.attempt(PUT_ARGS, PutReply(Err.VERSION))
    wire.refuses(PUT, KvOutput("VERSION"), CERTAIN_VERSION)


def test_maybe_for_a_put_that_succeeded_only_breaks_advice():
    wire = Wire()
    wire.attempt(PUT_ARGS)
    wire.attempt(PUT_ARGS, PutReply(Err.OK))
    wire.refuses(PUT, KvOutput("MAYBE"), JUSTIFIED_MAYBE)


@pytest.mark.parametrize(
    ("found", "result", "is_backed"),
    [
        (GetReply("w", 2, Err.OK), "VERSION", True),
        (GetReply("", 0, Err.NO_KEY), "NO_KEY", True),
        (GetReply("w", 1, Err.OK), "VERSION", False),
        (GetReply("", 0, Err.NO_KEY), "VERSION", False),
        (GetReply("", 0, Err.WRONG_LEADER), "NO_KEY", False),
        (GetReply("v", 2, Err.OK), "OK", False),
    ],
)
def test_a_get_that_shows_another_version_backs_the_refusal_of_a_put(found, result, is_backed):
    wire = Wire()
    wire.attempt(GetArgs("k"), found)
    if is_backed:
        wire.accepts(PUT, KvOutput(result))
    else:
        wire.refuses(PUT, KvOutput(result), TOLD_RESULT)


def test_a_clerk_may_read_the_key_instead_of_repeating_an_unanswered_put():
    wire = Wire()
    wire.attempt(PUT_ARGS)
    wire.attempt(GetArgs("k"), GetReply("v", 2, Err.OK))
    wire.accepts(PUT, KvOutput("MAYBE"))


@pytest.mark.parametrize(
    ("before", "afterwards", "is_certain"),
    [
        pytest.param(("w", 2), ("v", 5), True, id="the version was spent before the put"),
        pytest.param(("w", 1), ("w", 2), True, id="another value has made the next version"),
        pytest.param(("w", 1), ("v", 2), False, id="the same value has made it"),
        pytest.param(("w", 1), ("w", 3), False, id="it is overwritten"),
    ],
)
def test_gets_can_show_that_an_unanswered_attempt_has_no_effect(before, afterwards, is_certain):
    wire = Wire()
    wire.attempt(GetArgs("k"), GetReply(*before, Err.OK))
    wire.rules.begin("c0")
    wire.attempt(PUT_ARGS)
    wire.attempt(PUT_ARGS, PutReply(Err.VERSION))
    wire.attempt(GetArgs("k"), GetReply(*afterwards, Err.OK))
    if is_certain:
        wire.accepts(PUT, KvOutput("VERSION"))
    else:
        wire.refuses(PUT, KvOutput("VERSION"), CERTAIN_VERSION)


def test_what_another_clerk_was_told_makes_no_put_certain():
    wire = Wire()
    wire.rules.begin("c1")
    wire.attempt(GetArgs("k"), GetReply("w", 2, Err.OK), clerk="c1")
    wire.attempt(PUT_ARGS)
    wire.attempt(PUT_ARGS, PutReply(Err.VERSION))
    wire.refuses(PUT, KvOutput("VERSION"), CERTAIN_VERSION)


def test_a_server_that_knows_its_clients_may_refuse_a_repeated_put():
    """§8: it remembers the last request of each client, so its refusal is that of the first attempt."""
    wire = Wire()
    fields = {"key": "k", "value": "v", "version": 1, "client": 7, "request": 3}
    wire.attempt(Record("PutArgs", fields), PutReply(Err.VERSION), arrives=False)
    wire.attempt(Record("PutArgs", fields), PutReply(Err.VERSION))
    wire.accepts(PUT, KvOutput("VERSION"))


@pytest.mark.parametrize("result", ["VERSION", "MAYBE"])
def test_after_refusals_by_servers_that_do_not_lead_both_are_fine(result):
    # Whether such a server had started the entry is not to be seen; if it had, the history shows a false VERSION.
    wire = Wire()
    wire.attempt(PUT_ARGS, PutReply(Err.WRONG_LEADER))
    wire.attempt(PUT_ARGS, PutReply(Err.VERSION))
    wire.accepts(PUT, KvOutput(result))


@pytest.mark.parametrize(
    ("asked", "err"), [(GET, "WRONG_LEADER"), (GET, "MAYBE"), (PUT, "WRONG_LEADER"), (PUT, "None")]
)
def test_results_that_a_clerk_cannot_have(asked, err):
    Wire().refuses(asked, KvOutput(err), KNOWN_RESULT)


def test_bytes_that_are_no_message_back_nothing():
    wire = Wire()
    wire.journal.append(Sent(0, 1, 0, "c0", 1, "2", "KV.get", encode(GetArgs("k"))))
    wire.journal.append(Sent(0, 2, 1, "2", 1, "c0", "KV.get", b"\xc1"))
    wire.journal.append(Delivered(0, 2))
    wire.refuses(GET, KvOutput("OK", "v", 2), TOLD_RESULT)


# ------------------------------------------------------------------ locks that are taken from their holder


def takes(wire: Wire, clerk: str, lock: str = "l", err: Err = Err.OK) -> None:
    """`clerk` writes its name into `lock`, and is answered `err`."""
    wire.attempt(PutArgs(lock, clerk, 1), PutReply(err), clerk=clerk)


def dies(wire: Wire, clerk: str, kind: str = "died") -> None:
    text = f"{clerk}: a thread died of AssertionError: not mine"
    wire.journal.append(Reported(0, clerk, kind, text, "kvraft/lock.py:7", ""))


def play(steps: str) -> tuple[Wire, dict[str, int]]:
    """Plays c0's calls and the named clerks' puts. Also returns the event with which each step begins."""
    wire, begins = Wire(), {}
    for step in steps.split():
        begins[step] = len(wire.journal) + 1
        if step in ("acquire", "release"):
            wire.journal.append(Controlled(0, "c0", 2 if step == "release" else 1, step, encode(("l",))))
        elif step == "returns":
            wire.journal.append(Returned(0, "c0", 1, encode(None)))
        else:
            takes(wire, step)
            begins[f"{step}'s OK"] = begins[step] + 1
    return wire, begins


@pytest.mark.parametrize(
    ("steps", "hosts", "blamed"),
    [
        pytest.param("acquire c0 returns c1 c2 release", ("c1", "c0"), "c1", id="while it is held"),
        pytest.param("acquire c0 c1 returns release", ("c1", "c0"), "c1", id="before acquire returns"),
        pytest.param("acquire c0 returns release c1", ("c1", "c0"), "c1", id="before the release writes"),
        pytest.param("acquire c0 returns release c0 c1", ("c0",), "c0's OK", id="after the release writes"),
        pytest.param("c1 acquire returns release", ("c0",), "returns", id="the holder has never written"),
        pytest.param("c0 c1 acquire returns release", ("c0",), "returns", id="it wrote only in an earlier turn"),
    ],
)
def test_a_release_that_died_names_who_wrote_into_the_lock_and_when(steps, hosts, blamed):
    wire, begins = play(steps)
    wire.rules.releasing["c0"] = "l"
    with breaks(ONE_HOLDER, *hosts, blamed_event=begins[blamed], key="l"):
        dies(wire, "c0")


def nobody_else_wrote(wire: Wire) -> None:
    takes(wire, "c1")
    takes(wire, "c0")
    wire.rules.releasing["c0"] = "l"


def others_were_refused(wire: Wire) -> None:
    takes(wire, "c0")
    takes(wire, "c1", err=Err.VERSION)
    wire.attempt(PutArgs("l", "c2", 1), clerk="c2")
    wire.rules.releasing["c0"] = "l"


def others_wrote_into_other_locks(wire: Wire) -> None:
    takes(wire, "c0")
    takes(wire, "c1", lock="m")
    wire.rules.releasing["c0"] = "l"


def it_was_not_releasing(wire: Wire) -> None:
    takes(wire, "c0", lock="")
    takes(wire, "c1", lock="")
    wire.rules.releasing["c1"] = ""


@pytest.mark.parametrize(
    "before",
    [nobody_else_wrote, others_were_refused, others_wrote_into_other_locks, it_was_not_releasing],
    ids=lambda before: before.__name__,
)
def test_a_death_is_no_violation_of_this_rule_if(before):
    wire = Wire()
    before(wire)
    dies(wire, "c0")


def test_only_a_death_ends_the_run():
    wire, _ = play("acquire c0 returns c1")
    wire.rules.releasing["c0"] = "l"
    dies(wire, "c0", kind="spins")
    assert wire.rules.lock_taken("taken", "c0", "l").hosts == ("c1", "c0")


# ------------------------------------------------------------------ what is no attempt, and what needs no MAYBE


@pytest.mark.parametrize(
    ("asked", "args", "reply", "result"),
    [
        (GET, GetArgs("k"), GetReply("v", 2, Err.OK), KvOutput("OK", "v", 2)),
        (PUT, PUT_ARGS, PutReply(Err.OK), KvOutput("OK")),
    ],
    ids=["get", "put"],
)
def test_a_reply_to_another_method_backs_nothing(asked, args, reply, result):
    wire = Wire()
    wire.attempt(args, reply, method="KV.prepare")
    wire.refuses(asked, result, TOLD_RESULT)


@pytest.mark.parametrize(
    ("args", "method"), [(PUT_ARGS, "KV.prepare"), (("k", "v", 1), "KV.put")], ids=["method", "no message"]
)
def test_an_unanswered_request_of_another_kind_is_no_attempt(args, method):
    wire = Wire()
    wire.attempt(args, method=method)
    wire.attempt(PUT_ARGS, PutReply(Err.VERSION))
    wire.accepts(PUT, KvOutput("VERSION"))


def test_an_unanswered_put_to_the_unjudged_server_is_no_attempt():
    wire = Wire()
    wire.journal.listeners.remove(wire.rules.observe)
    wire.rules = ClerkRules(wire, unjudged="9")
    wire.journal.listeners.append(wire.rules.observe)
    wire.rules.begin("c0")
    wire.journal.append(Sent(0, 99, 0, "c0", 1, "9", "KV.put", encode(PUT_ARGS)))
    wire.attempt(PUT_ARGS, PutReply(Err.VERSION))
    wire.accepts(PUT, KvOutput("VERSION"))


def test_a_put_that_ends_in_ok_may_have_an_unanswered_attempt():
    wire = Wire()
    wire.attempt(PUT_ARGS)
    wire.attempt(PUT_ARGS, PutReply(Err.OK))
    wire.accepts(PUT, KvOutput("OK"))


@pytest.mark.parametrize("request_id", [0, 7])
def test_no_key_is_certain_after_an_unanswered_attempt_only_if_servers_can_recognize_it(request_id):
    wire, args = Wire(), Record("PutArgs", {"key": "k", "value": "v", "version": 1, "id": request_id})
    wire.attempt(args)
    wire.attempt(args, PutReply(Err.NO_KEY))
    if request_id:
        wire.accepts(PUT, KvOutput("NO_KEY"))
    else:
        wire.refuses(PUT, KvOutput("NO_KEY"), CERTAIN_NO_KEY)


@pytest.mark.parametrize(
    ("errors", "answer"),
    [([None, Err.NO_KEY], "NO_KEY"), ([None, Err.OK], "OK"), ([Err.NO_KEY], ""), ([Err.NO_KEY, Err.VERSION], "")],
    ids=["no key", "success", "one attempt", "the key exists by now"],
)
def test_a_put_has_an_only_answer_if_it_was_repeated_and_got_no_other_result(errors, answer):
    wire = Wire()
    for err in errors:
        wire.attempt(PUT_ARGS, None if err is None else PutReply(err))
    assert wire.rules.only_answer("c0", PUT) == answer


def test_a_check_of_one_rule_lets_the_others_pass():
    wire = Wire()
    wire.rules.judge("c0", PUT, KvOutput("OK"), only=KNOWN_RESULT)
    wire.refuses(PUT, KvOutput("OK"), TOLD_RESULT)


@pytest.mark.parametrize(
    ("source", "method", "args", "is_taken"),
    [
        pytest.param("c1", "KV.put", PutArgs("l", "c1", 1), True, id="another clerk's put"),
        pytest.param("c1", "KV.get", GetArgs("l"), False, id="another clerk's get"),
        pytest.param("1", "KV.put", PutArgs("l", "c0", 1), False, id="a put that a server forwards"),
        pytest.param("c1", "KV.put", ("l", "c1", 1), False, id="no message"),
    ],
)
def test_only_the_put_of_another_clerk_takes_a_lock(source, method, args, is_taken):
    wire, _ = play("acquire c0 returns")
    verdicts = []
    wire.rule_broken = verdicts.append
    wire.attempt(args, PutReply(Err.OK), method=method, clerk=source)
    wire.rules.releasing["c0"] = "l"
    dies(wire, "c0")
    assert [verdict.rule for verdict in verdicts] == ([ONE_HOLDER.name] if is_taken else [])


def test_a_clerk_that_releases_no_lock_is_not_blamed_for_a_put_without_a_key():
    wire, verdicts = Wire(), []
    wire.rule_broken = verdicts.append
    wire.attempt(Record("PutArgs", {"name": "l"}), PutReply(Err.OK), clerk="c1")
    dies(wire, "c0")
    assert verdicts == []


def test_what_a_clerk_answers_is_none_of_its_requests():
    wire = Wire()
    wire.attempt(PUT_ARGS)
    wire.journal.append(Sent(0, 9, 8, "c0", 1, "2", "Clerk.status", encode(None)))
    assert wire.rules.requests == {"c0": 1}
