"""Rounds and formats points."""

from __future__ import annotations

import math
from decimal import Decimal
from fractions import Fraction

_HUNDREDTH = Decimal("0.01")


def rounded(points: Fraction) -> Decimal:
    """Rounds to hundredths, halves up."""
    return Decimal(math.floor(points * 100 + Fraction(1, 2))) * _HUNDREDTH


def shown(points: Decimal) -> str:
    """Formats points without trailing zeros, such as `10` or `3.33`."""
    text = format(points.quantize(_HUNDREDTH), "f")
    return text.rstrip("0").rstrip(".")
