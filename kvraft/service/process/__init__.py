"""The commands of `kvraft`, and the processes that run them: startup, output and shutdown.

commands.py             the commands serve, cluster, get, put, watch, status, transfer
admin_commands.py       the commands member, backup, restore
options.py              the options that the commands share
joining.py              how a node that was added finds its cluster
temporary_folder.py     a folder that is removed even after SIGKILL
serve.py                runs one node
queued_stderr.py        keeps a blocked standard error from stopping a node
garbage_collection.py   keeps the garbage collector from scanning the store
cluster.py              runs all nodes of a cluster on this machine
survey.py               asks the nodes for their state: the members, the leader, any problem
display.py              consoles, tables, and the state of a cluster as text
signals.py              how Ctrl-C and SIGTERM end a command
exits.py                exit codes
event_loop.py           the event loop of nodes and clients: uvloop, except on Windows
"""
