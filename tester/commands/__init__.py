"""Commands that run a test many times or step by step: dialogues, hunt, shrink, replay and play."""
