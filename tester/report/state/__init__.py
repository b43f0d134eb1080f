"""What the servers really were: their roles, terms, commit indices and logs, as read from their own objects.

    samples of all fields --fields.py, logs.py--> which fields mean what --reader.py--> Recording.states
    Recording.states, trace --server_states.py--> lanes, rows about roles and logs, the picture, the page's chart

Only what a server itself sends, returns or applies can confirm a field. What it receives proves nothing, because its
code may be wrong. A value that is in doubt is left out, and no verdict depends on anything here.

Within `tester.report`, this folder may import only `topics`, `omissions` and `culprit`.
"""
