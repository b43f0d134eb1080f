// Operations of a history: their bars, and the dots where they take effect.

/** The colour names and the text prefix of an operation, by its role in a linearization. */
const LOOKS = {
  placed: { fill: "placed", edge: "bar", text: "placed-text", dash: [], symbol: "" },
  rest: { fill: "rest", edge: "rest-edge", text: "rest-text", dash: [4, 3], symbol: "◦ " },
  refused: { fill: "rest", edge: "bad", text: "rest-text", dash: [4, 3], symbol: "✗ " },
  culprit: { fill: "bad-fill", edge: "bad", text: "bad-text", dash: [], symbol: "✗ ", isStrong: true },
};

/** Draws an operation's bar. `marked` means selected or under the pointer; `never` means that it never returned. */
function drawOperation(c, { fill, edge, dash, isStrong }, [left, right], top, high, { marked, never }) {
  const wide = right - left > 5;
  const framed = wide || marked || isStrong;
  const radii = wide ? (never ? [4, 0, 0, 4] : 4) : 0;
  fillRound(c, colours[wide ? fill : edge], left, top, right - left, high, radii, framed ? 1 : 0.6);
  if (framed) stroke(c, colours[marked ? "text" : edge], isStrong ? 2.5 : marked ? 2 : 1, wide ? dash : []);
  if (never && wide) { // dots in place of the right edge
    fillBox(c, colours.page, right - 2, top - 1, 4, high + 2);
    drawLines(c, colours[edge], 2, [[right - 1, top + 2, right - 1, top + high]], [2.5, 3]);
  }
}

/** Draws the dot where an operation takes effect. */
function drawEffect(c, px, py, marked) {
  fillDot(c, colours.accent, px, py, marked ? 5.5 : 4);
  stroke(c, colours.page, 1.5);
}

/**
 * Returns, for drawing, an instant at which each operation of a linearization takes effect. The instants are ascending.
 * Each lies within its operation, and before the return of every operation that is not in the linearization. Operations
 * with the same deadline are spread evenly up to it.
 *
 * `placed` is the linearization, as indices into `begin` and `end`, which hold the times of a partition's operations.
 * An operation that never returned ends at `last` or later. No instant is after `last`.
 */
function linearizationPoints(placed, begin, end, last) {
  const inOrder = new Set(placed);
  let deadline = end.reduce((least, time, operation) => (inOrder.has(operation) ? least : Math.min(least, time)), last);
  const deadlines = new Float64Array(placed.length);
  const sharing = new Int32Array(placed.length); // operations from here on with this deadline
  for (let i = placed.length - 1; i >= 0; i--) {
    deadlines[i] = deadline = Math.min(deadline, end[placed[i]]);
    sharing[i] = deadlines[i + 1] === deadline ? sharing[i + 1] + 1 : 1;
  }
  let earliest = -Infinity;
  return Float64Array.from(placed, (operation, i) => {
    earliest = Math.max(earliest, begin[operation]);
    earliest += Math.max(0, deadlines[i] - earliest) / (sharing[i] + 1);
    return earliest;
  });
}
