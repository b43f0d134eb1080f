"""The names of hosts."""

from __future__ import annotations

import pytest

from labrpc.base.host_names import host_named, host_order, host_title, is_clerk

IN_ORDER = ["0", "1.0", "1.2", "1.10", "2.0", "10", "coordinator", "c2", "c10", "k0", "w1"]


def test_servers_come_by_group_and_number_before_clerks():
    assert sorted(set(IN_ORDER), key=host_order) == IN_ORDER
    assert list(filter(is_clerk, IN_ORDER)) == ["c2", "c10", "k0", "w1"]


@pytest.mark.parametrize("name", IN_ORDER)
def test_a_host_is_found_by_its_name_and_by_its_title(name):
    assert host_named(name) == host_named(host_title(name)) == name
