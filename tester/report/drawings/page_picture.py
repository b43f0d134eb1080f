"""Converts a failure's picture to HTML, so that the page shows what the terminal shows."""

from __future__ import annotations

from rich.console import Console
from rich.segment import Segment

from tester.base.pages.markup import Markup, join, tag
from tester.report.drawings.pictures.picture import Picture


def picture_html(picture: Picture) -> Markup:
    console = Console()
    lines = (
        Segment.simplify(Segment.apply_style(line.render(console), console.get_style(line.style)))
        for line in picture.fitted()
    )
    heading = tag("h2", f"{picture.title} ", tag("span", picture.subtitle))
    drawing = tag("pre", join((join(map(_span, line)) for line in lines), "\n"))
    return tag("section", heading, drawing, id="picture", tabindex=0, aria_label="A picture of the failure")


def _span(segment: Segment) -> str:
    """Names the colours by classes, because the page has its own shades for light and dark mode."""
    if not (style := segment.style):
        return segment.text
    colour = f"on-{style.bgcolor.name}" if style.bgcolor else style.color.name if style.color else ""
    classes = filter(None, (colour, "bold" if style.bold else "", "dim" if style.dim else ""))
    return tag("span", segment.text, **{"class": " ".join(classes)})
