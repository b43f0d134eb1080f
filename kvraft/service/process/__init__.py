"""The commands of `kvraft`, and the processes that run them: startup, output and shutdown.

`commands.py` and `admin_commands.py` define the commands. `serve.py` runs one node, `cluster.py` runs all nodes of a
cluster on this machine, and `survey.py` asks the nodes for their state.

Within `kvraft.service`, this folder may import only the layers from `metrics_endpoint` down.
"""
