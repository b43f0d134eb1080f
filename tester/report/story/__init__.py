"""The story of a failure: the few events that led to it, as plain data that every view draws.

trace, verdict, causes --selection.py--> Story --> the report, `tester timeline`, the page
trace ------------------listing.py-----> Story with all events of a period

draft.py            collects events, so that a reply brings its request
earlier_events.py   what the verdict's event contradicts
subject_rows.py     the requests about the key, shard or file that went wrong
shown_calls.py      what the calls of the code section handled and changed
futile_attempts.py  one round of the attempts that get nowhere
interventions.py    what the test did: crashes, closed links, lost and held messages
background.py       roles, and the time between the events
concise.py          fewer rows and lanes for parts 1, 5 and 6
service_labels.py   the labels of those stories
roles.py            the rows about roles
old_stories.py      stories that version 0.8.0 has saved
listed_messages.py  the arrows of a listing
wording.py          the text of each event
"""
