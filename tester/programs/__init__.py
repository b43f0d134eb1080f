"""Programs that run the code under test on a host. Only they may import it; see `labrpc.hosts.host_program`."""
