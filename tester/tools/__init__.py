"""Commands that run a test many times or step by step: hunt, shrink, replay and play."""
