"""The service as processes: the commands of `kvraft`, and how they start, show and end.

commands.py     the command line of kvraft serve, cluster, get, put, watch, status, transfer
admin_commands.py   that of kvraft member, backup, restore
options.py      the options that they share
joining.py      how a node that was added finds its cluster
temporary_folder.py   a folder that is removed even after SIGKILL
serve.py        runs one node
garbage_collection.py   keeps the collector away from the store
cluster.py      runs all nodes of a cluster on this machine
survey.py       asks the nodes for their state: who is who, who leads, what is wrong
display.py      consoles, tables, and the state of a cluster as text
signals.py      how Ctrl-C and SIGTERM end a command
exits.py        exit codes
event_loop.py   the event loop of nodes and clients: uvloop, if it is installed
"""
