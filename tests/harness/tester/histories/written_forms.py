"""Writes a generated history of registers in the forms that other programs use."""

import gzip
import json

NOISE = """\
WARN [2020-01-01 10:00:00,001] jepsen worker 3 - jepsen.core Process 3 crashed {:process 3, :type :invoke
java.net.SocketTimeoutException: "Read timed out
\tat java.net.SocketInputStream.read(SocketInputStream.java:171) ~[na:1.8.0]
INFO  jepsen.util - :nemesis\t:info\t:start\t"Cut off {:n1 #{:n2}}"
"""
ERROR = '#error {:cause "timed\nout", :via [{:at [a.b$c invoke "b.clj" 1], :data #object[Foo 0x1f "x"]}]}'


def events_of(history, *, keys=False):
    """(process, type, f, value) of each call and completion."""
    timed = []
    for each in history:
        input, output = each.input, each.output
        asked = [input.expected, input.value] if input.op == "cas" else input.value
        ending = "info" if output is None else "ok" if output.ok else "fail"
        result = output.value if output and input.op == "read" else asked
        for time, kind, value in (
            (each.call_time, "invoke", asked),
            (each.return_time or each.call_time, ending, result),
        ):
            timed.append((time, (each.client_id, kind, input.op, [input.key, value] if keys else value)))
    return [event for _, event in sorted(timed, key=lambda each: each[0])]


def _edn(value):
    return json.dumps(value).replace("null", "nil").replace(",", "")


def _maps(events, more="", between=", "):
    return [
        "{"
        + between.join((f":process {process}", f":type :{kind}", f":f :{f}", f":value {_edn(value)}"))
        + more.format(n=n, error=ERROR if kind == "info" else "nil")
        + "}"
        for n, (process, kind, f, value) in enumerate(events)
    ]


def _log(prefix, noise=""):
    return lambda events: "".join(
        f"{prefix}{process}\t:{kind}\t:{f}\t"
        + (f':timed-out\tsaid {{"no (\n{noise}' if kind == "info" else f"{_edn(value)}\n")
        for process, kind, f, value in events
    )


def _objects(events):
    return [dict(zip(("process", "type", "f", "value"), event, strict=True)) for event in events]


FORMS = {
    "a vector after a comment": lambda events: "; a history\n[" + "\n ".join(_maps(events)) + "]\n",
    "a list, a field a line": lambda events: "(" + "\n".join(_maps(events, " :time {n}", ",\n ")) + "\n)",
    "records with errors": lambda events: "".join(
        f"#jepsen.history.Op{it}\n" for it in _maps(events, " :error {error}")
    ),
    "a test on one line": lambda events: '{:name "t" :history [{:process :nemesis} ' + " ".join(_maps(events)) + "]}",
    "backwards, with indices": lambda events: "\n".join(reversed(_maps(events, " :index {n}"))),
    "by process, with times": lambda events: "\n".join(
        sorted(_maps(events, " :time {n}"), key=lambda it: it.split()[1])
    ),
    "history.txt": _log(""),
    "log of 2014": _log("INFO  jepsen.util - ", NOISE),
    "console": _log("\x1b[32mINFO\x1b[0m [2020-01-01 10:00:00,001] jepsen worker 0 - jepsen.util ", NOISE),
    "jepsen.log": _log("2024-06-04 13:49:29,705{GMT}\tINFO\t[jepsen worker 2] jepsen.print: ", NOISE),
    "log with Latin-1": lambda events: _log("[10:00] INFO jepsen.util: ", "Zeitüberschreitung\n")(events).encode(
        "latin-1"
    ),
    "JSON Lines": lambda events: "\n".join(map(json.dumps, _objects(events))),
    "JSON, indented": lambda events: json.dumps(_objects(events), indent=1),
    "JSON with names": lambda events: json.dumps(_objects((f"c{p}", f":{k}", f":{f}", v) for p, k, f, v in events)),
    "UTF-16 from Windows": lambda events: "\r\n".join(_maps(events)).encode("utf-16"),
    "gzip": lambda events: gzip.compress("\n".join(_maps(events)).encode()),
}


def written(form, events):
    """The bytes of a file."""
    text = FORMS[form](events)
    return text if isinstance(text, bytes) else text.encode()
