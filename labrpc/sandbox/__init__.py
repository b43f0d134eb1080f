"""The sandbox for graded submissions: hosts run in child processes that can reach nothing but the supervisor's socket.

The supervisor is the process that runs the test. It starts a fork server, a Python process that forks the children.

    supervisor --bubblewrap--> fork server: sees only Python and labrpc, read-only; no network, no environment
                                 └─clone─> child: gets its own namespaces and resource limits, loses its privileges
                                             └─> only now does the submission's code run

    bubblewrap.py         restricts which files the fork server sees
    namespaces.py         puts a child in new Linux namespaces, with a private /tmp and an empty /proc
    seccomp.py            restricts which system calls a child may make
    confinement.py        applies the restrictions to a new child, in the right order
    audit_hook.py         ends a child that tries something forbidden, and reports what it tried

If the kernel refuses to create namespaces, a child may not open any file. Three more modules handle that case:

    modules_in_memory.py  lets the child import modules without opening files
    own_user.py           switches a child that runs as root to an unprivileged user and an empty root folder
    landlock.py           makes the kernel deny the child all file access, as a second line of defence

The supervisor checks everything that a child sends; see `labrpc.virtual.untrusted_child`. docs/sandbox.md lists the
threats and the defences against them.

Within `labrpc`, this folder may import only the layers from `storage` down.
"""
