"""Code shared by virtual and real hosts: the API for servers, code loading, child processes and the sandbox."""
