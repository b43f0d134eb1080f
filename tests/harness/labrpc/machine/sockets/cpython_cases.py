"""Runs cases of CPython's own tests on a host, which imports them like any installed library."""

import _thread
import importlib
import re
import socket
import sys
import threading
import unittest
from types import SimpleNamespace


class Cases:
    def run(self, module, classes, left_out):
        """Returns how many cases have passed, have skipped themselves and were left out, and the failures."""
        sys._jit = SimpleNamespace(is_enabled=bool, is_available=bool)
        support = importlib.import_module("test.support")
        support.use_resources, support.reap_children = [], lambda: None
        helper = importlib.import_module("test.support.socket_helper")
        assert helper.socket is socket
        helper.skip_unless_bind_unix_socket = unittest.skip("no named Unix sockets")
        _thread._count, threading._dangling = threading.active_count, set()
        tests, result = importlib.import_module(module), unittest.TestResult()
        cases = [
            case
            for name, cls in vars(tests).items()
            if isinstance(cls, type) and issubclass(cls, unittest.TestCase) and re.fullmatch(classes, name)
            for case in unittest.defaultTestLoader.loadTestsFromTestCase(cls)
        ]
        fitting = [case for case in cases if not re.search(left_out, case.id())]
        vars(tests).update(setUpModule=bool, tearDownModule=bool)
        unittest.TestSuite(fitting).run(result)
        failures = [f"{case.id()}: {text.strip().splitlines()[-1]}" for case, text in result.failures + result.errors]
        skipped = len(result.skipped)
        return result.testsRun - skipped - len(failures), skipped, len(cases) - len(fitting), failures
