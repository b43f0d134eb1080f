"""Code shared by virtual and real hosts: the API for servers, code loading and child processes.

A *host* is the machine of one server or client. `labrpc.virtual` and `labrpc.real` each derive theirs from `host_base`.

    the bundle from `labrpc.compiler` --loader.py, at each boot---------> the host's own copy of the modules
                                                                               | a program (host_program) creates
                                                                               v
    coordinator --requests, calls of the test--> host_base --@rpc handlers--> the server
    coordinator <------------effects------------ host_base <--server_api----- the server

A host runs either in the test's own process, or in a child process that `fork_server` provides. For a submission that
is being graded, `labrpc.sandbox` confines that process, so that it can reach nothing but its socket to the test.

Within `labrpc`, this folder may import only the layers from `compiler` down.
"""
