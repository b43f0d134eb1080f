"""Programs that run the code under test on a host. Only these modules may import it; see `labrpc.hosts.host_program`."""
