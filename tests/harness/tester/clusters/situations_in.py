"""Lists the scripted situations that modules define."""

from tester.clusters.situations.situation import Situation


def situations_in(*files) -> dict[str, Situation]:
    return {name: value for file in files for name, value in sorted(vars(file).items()) if isinstance(value, Situation)}
