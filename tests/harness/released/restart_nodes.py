"""A program that starts the stored nodes 0, 1 and 3, lets node 3 lead, and prints what they hold as JSON.

Its arguments are the nodes' folder and their four addresses. It reads a JSON list of keys from standard input. The
addresses are fixed, so it must run in network and process namespaces of its own. The nodes end with those.
"""

import json
import subprocess
import sys

from kvraft.service import Client

KVRAFT = [sys.executable, "-m", "kvraft"]


def main(folder: str, *addresses: str) -> None:
    founders = ",".join(addresses[:3])
    for number, cluster in ((0, ["--peers", founders]), (1, ["--peers", founders]), (3, ["--join", addresses[0]])):
        node = ["--id", str(number), "--data", f"node{number}", "--election", "1-2", "--heartbeat", "0.2"]
        subprocess.Popen([*KVRAFT, "serve", *node, *cluster], cwd=folder, stdout=sys.stderr)
    with Client(addresses[:3], timeout=60) as client:
        keys = {key: client.get(key)[:2] for key in json.load(sys.stdin)}
        members = [member.id for member in client.change_members()]
    subprocess.run([*KVRAFT, "transfer", "3", "--nodes", founders, "--timeout", "60"], stdout=sys.stderr, check=True)
    with Client(addresses[3:], timeout=60) as client:
        client.put("counter", "4", 3)
        print(json.dumps({"keys": keys, "members": members, "counter": client.get("counter")[:2]}))


if __name__ == "__main__":
    main(*sys.argv[1:])
