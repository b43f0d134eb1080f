"""Ready-made models, such as stores, registers, queues and transactions. Start with `ready_models.py`.

Many of them decide a history without the general search, as the modules `decide_*.py` do.

Within `tester.porcupine`, this folder may import only the layers from `evidence` down.
"""
