"""Generates traffic so that the dashboards have something to show.

The clients read and write keys, sometimes the same ones, and export their
metrics for Prometheus. For example:

  python deploy/monitoring/traffic.py --nodes $KVRAFT_NODES
"""

from __future__ import annotations

import argparse
import random
import threading
import time

from prometheus_client import CollectorRegistry, disable_created_metrics

from kvraft.rpc import Err
from kvraft.service import Client, Refused, Unavailable
from kvraft.service.client_metrics import ClientMetrics
from kvraft.service.metrics_endpoint import MetricsEndpoint


def work(client: Client, number: int, rate: float, end: float) -> None:
    """Gets and puts `rate` times a second until `end`."""
    choice = random.Random(number)
    versions: dict[str, int] = {}
    while time.monotonic() < end:
        is_shared = choice.random() < 0.05
        key = f"shared-{choice.randrange(10)}" if is_shared else f"traffic-{number}-{choice.randrange(20)}"
        try:
            is_put, version = choice.random() < 0.6, versions.get(key, 0)
            if is_put and client.put(key, "v" * choice.randrange(200), version) is Err.OK:
                versions[key] = version + 1
            else:
                versions[key] = client.get(key)[1]
        except (Unavailable, Refused) as error:
            print(error, flush=True)
        time.sleep(choice.expovariate(rate))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument(
        "--nodes",
        required=True,
        help="the nodes' addresses as host:port, separated by commas; the keys that are written stay there",
    )
    parser.add_argument(
        "--metrics-port", type=int, default=9199, help="the port for the clients' metrics (default: 9199)"
    )
    parser.add_argument("--clients", type=int, default=20, help="the number of clients (default: 20)")
    parser.add_argument(
        "--rate",
        type=float,
        default=20.0,
        help="how many operations each client tries to perform per second (default: 20)",
    )
    parser.add_argument(
        "--seconds", type=float, default=float("inf"), help="stop after this many seconds (default: never)"
    )
    arguments = parser.parse_args()
    disable_created_metrics()
    registry = CollectorRegistry()
    endpoint = MetricsEndpoint(registry, port=arguments.metrics_port)
    print(f"metrics: {endpoint.url}", flush=True)
    end = time.monotonic() + arguments.seconds
    with Client(arguments.nodes.split(","), metrics=ClientMetrics(registry)) as client:
        shared = [(client, number, arguments.rate, end) for number in range(arguments.clients)]
        threads = [threading.Thread(target=work, args=each, daemon=True) for each in shared]
        for thread in threads:
            thread.start()
        try:
            for thread in threads:
                thread.join()
        except KeyboardInterrupt:
            pass
    endpoint.close()


if __name__ == "__main__":
    main()
