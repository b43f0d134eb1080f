"""The HTTP server of `tester play`. It listens on the loopback interface, and answers only its own page.

    GET /TOKEN/     the page
    POST /TOKEN/    {"do": …}  -->  {"view": …, "said": …, "error": …, "goes_on": …}

The token is random, so other users of the machine cannot drive the session. Other web sites cannot drive it either,
because a request with a foreign `Host` or `Origin` is refused.

Requests are queued, and the simulator handles them in the thread that calls `serve`.
"""

from __future__ import annotations

import json
import queue
import secrets
import threading
from concurrent.futures import Future
from dataclasses import replace
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from socketserver import TCPServer
from typing import Annotated, Any, Literal

import msgspec

from labrpc.base.verdict import Verdict
from labrpc.errors import UsageError
from labrpc.virtual.scheduler import SPIN_LIMIT_NS
from tester.base.pages.document import chart_page, source
from tester.base.pages.markup import filled, join, tag
from tester.base.shell_words import command_line, relative
from tester.commands.play.saved_test import Step, save_test, step
from tester.commands.play.scenes import SCENES
from tester.commands.play.session import Session, new_cluster
from tester.commands.play.view import view_of
from tester.report.drawings.html_page import timeline_parts

_LONGEST_REQUEST = 10_000


class _Order(msgspec.Struct, forbid_unknown_fields=True):
    do: Literal["look", "act", "advance", "event", "caption", "run on", "back", "undo", "reload", "scene", "save"]
    step: Step | None = None
    seconds: Annotated[float, msgspec.Meta(ge=0)] = 0.0
    name: str = ""
    continues: bool = False
    """Whether this order belongs to the previous one, so that both are undone together."""


def open_scene(session: Session, name: str) -> None:
    """Starts the lecture scene `name` in `session`; see `tester.commands.play.scenes`.

    Raises:
        UsageError: there is no such scene.
    """
    if name not in SCENES:
        raise UsageError(f"there is no scene {name}; there are {', '.join(SCENES)}")
    scene = SCENES[name]
    opening = new_cluster(scene.title, session.run.seed, scene.servers, snapshots=scene.snapshots)
    session.start(replace(opening, script=scene.steps))


class PlayServer:
    """Serves `session` over HTTP, and saves tests into `folder`. If `port` is 0, the system chooses a free port.

    Raises:
        UsageError: the port cannot be used.
    """

    def __init__(self, session: Session, folder: Path, port: int = 0) -> None:
        self._session, self._folder, self._first = session, folder, session.opening
        self._orders: queue.Queue[tuple[_Order, Future[bytes]] | None] = queue.Queue()
        try:
            self._http = _Http(("127.0.0.1", port), _Handler)
        except OSError as error:
            raise UsageError(f"cannot listen on port {port}: {error.strerror}; leave out --port") from None
        self._http.path, self._http.page, self._http.orders = f"/{secrets.token_urlsafe(12)}/", _page(), self._orders
        self.address = f"http://127.0.0.1:{self._http.server_port}{self._http.path}"

    def serve(self) -> None:
        threading.Thread(target=self._http.serve_forever, args=(0.05,), name="play", daemon=True).start()
        try:
            while True:
                try:
                    asked = self._orders.get(timeout=0.5)  # on Windows only a wait with a timeout sees Ctrl-C
                except queue.Empty:
                    continue
                if asked is None:
                    return
                asked[1].set_result(self._answer(asked[0]))
        finally:
            self._http.shutdown()
            self._http.server_close()

    def stop(self) -> None:
        """Makes `serve` return. Any thread may call this."""
        self._orders.put(None)

    def _answer(self, order: _Order) -> bytes:
        try:
            answer = self._execute(order)
        except (UsageError, TypeError, ValueError) as error:  # bad arguments of a step raise the last two
            answer = {"error": str(error)}
        if self._session.has_story:
            answer["view"] = view_of(self._session)
        return json.dumps(answer, separators=(",", ":")).encode("ascii")

    def _execute(self, order: _Order) -> dict[str, Any]:
        session = self._session
        match order.do:
            case "reload":
                return self._reload()
            case "save":
                return {"said": self._save(order.name)}
            case _ if not session.has_story:
                raise UsageError("the run cannot begin with your current code; correct the code and reload it")
            case "undo":
                session.undo()
            case "look":
                pass
            case "run on":
                session.run_on()
            case "back":
                return self._go_back(order.seconds)
            case "scene" if order.name:
                open_scene(session, order.name)
            case "scene":
                session.start(self._first)
            case _ if order.continues:
                return self._move(order)
            case _:
                with session.undoable():
                    return self._move(order)
        return {}

    def _move(self, order: _Order) -> dict[str, Any]:
        """Moves the story forwards. The answer names the setbacks on the way, such as a refused command."""
        session = self._session
        session.demand_running()
        known_setbacks = len(session.story.setbacks)
        answer: dict[str, Any] = {}
        match order.do:
            case "act" if order.step is not None:
                session.act(order.step)
            case "advance":
                answer["goes_on"] = session.advance(min(order.seconds, 10))
            case "event":
                session.go_to_event()
            case "caption" if not session.ahead:
                raise UsageError("no step of a scene is left; to let time pass, use Run or Step")
            case "caption":
                session.go_to_caption()
        if setbacks := session.story.setbacks[known_setbacks:]:
            answer["error"] = "\n".join(setbacks)
        return answer

    def _go_back(self, seconds: float) -> dict[str, str]:
        with self._session.undoable():
            discarded = self._session.go_back(seconds)
        if any(each.name != "wait" for each in discarded):
            return {"said": "went back and discarded your later steps; Undo restores them"}
        return {}

    def _reload(self) -> dict[str, str]:
        session = self._session
        remedy = "all your steps are kept, so correct the code and reload it again"
        try:
            session.reload()
        except (AssertionError, UsageError) as error:
            return {"error": f"cannot repeat your steps: {Verdict.of(error)}; {remedy}"}
        if session.has_stopped:
            verb = "does not pause" if session.is_halted else "fails"
            last_step = f"step {len(session.steps)} of {len(session.all_steps)}"
            return {"error": f"reloaded your code, which {verb} at {last_step}; {remedy}"}
        if session.troubles:
            return {"error": f"reloaded your code, which has the problem shown above; {remedy}"}
        if setbacks := session.story.setbacks:
            return {"error": "\n".join(["reloaded your code, but not every step had an effect:", *setbacks])}
        return {"said": "reloaded your code and repeated your steps"}

    def _save(self, name: str) -> str:
        session = self._session
        if session.opening.arguments is None:
            raise UsageError(
                "cannot save these steps, because the run comes from a test of your own; copy the steps from the list"
            )
        steps, verdict = session.all_steps, str(session.verdict or "")
        if session.is_halted:  # the judge needs this much time to report the loop
            steps, verdict = [*steps, step("wait", SPIN_LIMIT_NS / 1e9)], "; ".join(session.troubles)
        path = relative(save_test(self._folder, name, session.opening.arguments, steps, verdict))
        solution = session.run.options.solution
        elsewhere = [] if solution is None or relative(solution) == "." else [f"--solution={relative(solution)}"]
        return f"saved; run it with: {command_line(['pytest', path, *elsewhere])}"


def _page() -> bytes:
    scenes = join(tag("option", scene.title, value=name) for name, scene in SCENES.items())
    body, css, js = timeline_parts(
        "tester play", controls=filled(source("tester.commands.play", "play.html"), scenes=scenes)
    )
    css, js = (
        join([css, source("tester.commands.play", "play.css")]),
        join([js, source("tester.commands.play", "play.js")]),
    )
    return chart_page("tester play", body, css=css, js=js, data=None, is_served=True).encode()


class _Http(ThreadingHTTPServer):
    allow_reuse_address = False
    path: str
    page: bytes
    orders: queue.Queue[tuple[_Order, Future[bytes]] | None]

    def server_bind(self) -> None:
        """Binds without HTTPServer's lookup of the address's name, which takes half a minute on some Macs."""
        TCPServer.server_bind(self)
        self.server_name, self.server_port = str(self.server_address[0]), self.server_address[1]

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Ignores the error, because a browser breaks its connection when the user leaves the page."""


class _Handler(BaseHTTPRequestHandler):
    server: _Http
    timeout = 10

    def do_GET(self) -> None:
        if self._is_ours():
            self._send(self.server.page, "text/html; charset=utf-8")

    def do_POST(self) -> None:
        if not self._is_ours():
            return
        length = self.headers.get("Content-Length", "")
        if not length.isdecimal() or int(length) > _LONGEST_REQUEST:
            self.send_error(HTTPStatus.REQUEST_ENTITY_TOO_LARGE, explain=f"send at most {_LONGEST_REQUEST} bytes")
            return
        try:
            order = msgspec.json.decode(self.rfile.read(int(length)), type=_Order)
        except (msgspec.MsgspecError, UnicodeDecodeError) as error:
            self.send_error(HTTPStatus.BAD_REQUEST, explain=str(error))
            return
        answer: Future[bytes] = Future()
        self.server.orders.put((order, answer))
        self._send(answer.result(), "application/json")

    def _is_ours(self) -> bool:
        host = self.headers.get("Host", "")
        is_here = host in (f"127.0.0.1:{self.server.server_port}", f"localhost:{self.server.server_port}")
        has_token = secrets.compare_digest(self.path.encode(), self.server.path.encode())
        if is_here and has_token and self.headers.get("Origin", f"http://{host}") == f"http://{host}":
            return True
        self.send_error(HTTPStatus.FORBIDDEN, explain="open the address that `tester play` has printed")
        return False

    def _send(self, body: bytes, kind: str) -> None:
        self.send_response(HTTPStatus.OK)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Cache-Control", "no-store")
        self.send_header("X-Frame-Options", "DENY")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: Any) -> None:
        """Suppresses the request log, to keep the terminal quiet."""
