"""The sandbox for graded submissions: hosts run in child processes that can reach nothing but the supervisor's socket.

    supervisor --bubblewrap--> fork server: Python and labrpc read-only, no network, no environment, ids of its own
                                 └─clone─> child: its own namespaces, then limits, no capabilities, few system calls
                                             └─> only now the submission's code

    bubblewrap.py         the files that the fork server sees
    namespaces.py         gives a child namespaces of its own, and mounts in them
    seccomp.py            the system calls that a child may make
    confinement.py        the rights that a child gives up, in order, before the submission's code runs
    audit_hook.py         ends a child that tries something forbidden, and names what it tried

Where the kernel refuses namespaces, a child may not open any file:

    modules_in_memory.py  lets it import modules without opening files
    own_user.py           if it runs as root, switches it to an unprivileged user and an empty root folder
    landlock.py           makes the kernel deny it all files, as a second layer

The supervisor checks everything that a child sends; see `labrpc.virtual.untrusted_child`. docs/sandbox.md lists the
threats and the defences against them.
"""
