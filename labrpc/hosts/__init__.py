"""What virtual and real hosts share: the API for servers, the loading of their code, processes and the sandbox."""
