"""The evidence for a verdict: linearizations that anybody can verify, or an explanation of why there is none.

Within `tester.porcupine`, this folder may import `model` and its helpers, but no ready-made model or search.
"""
