"""The story of a failure: the few events that led to it, as plain data that every view draws.

    trace, verdict, causes --selection.py--> Story --> the report, `tester timeline`, the page
    trace ------------------listing.py-----> Story with all events of a period

Start with `selection.py`, which asks the other modules for events and collects them in a draft (`draft.py`).
`events.py` defines the data, and `wording.py` has the text of each event.

The events are chosen by cause, and are not simply the last ones. If a job never ends, for example, they include the
task that was handed out and never finished. `interventions.py` adds what the test did to the hosts.

Within `tester.report`, this folder may import only the layers from `causes` down.
"""
