"""MapReduce, after Dean and Ghemawat, "MapReduce: Simplified Data Processing on Large Clusters" (OSDI 2004).

Coordinator <--is there a task? it is done-- Worker --read, write, rename--> storage

input file --map task--> one file for each reduce task --reduce task--> out-0, out-1, ...

storage.py      what the lab gives a worker: the shared files, and the types of map and reduce
messages.py     what workers and the coordinator say to each other
coordinator.py  hands out tasks
worker.py       does them

Of this project's packages, MapReduce may import only `labrpc`.
"""

from mapreduce.coordinator import Coordinator
from mapreduce.storage import Map, Reduce, Storage
from mapreduce.worker import Worker

__all__ = ["Coordinator", "Map", "Reduce", "Storage", "Worker"]
