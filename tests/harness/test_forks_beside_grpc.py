"""Tests that fork are not disturbed by the gRPC that earlier tests have left running in their process."""

from __future__ import annotations

import os
from concurrent.futures import ThreadPoolExecutor

import grpc
import psutil
import pytest

from tester.course.submission.limited_process import forking


def threads_of_a_forked_child() -> int:
    with forking():
        pid = os.fork()
    if pid == 0:
        try:
            os._exit(psutil.Process().num_threads())
        finally:
            os._exit(0)
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])


@pytest.mark.slow
def test_grpc_starts_no_threads_in_a_forked_child():
    server = grpc.server(ThreadPoolExecutor(1))
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    try:
        with grpc.insecure_channel(f"127.0.0.1:{port}", options=[("grpc.enable_http_proxy", 0)]) as channel:
            grpc.channel_ready_future(channel).result(60)
            threads = [threads_of_a_forked_child() for _ in range(5)]
    finally:
        server.stop(None).wait()

    assert threads == [1] * 5
