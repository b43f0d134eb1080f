// Draws the chart and the overview below it. It draws only what is in view, so that it is fast with 10,000 operations.

const LEAST_FOR_THE_CULPRIT = 100; // px; with less room in its lane, the culprit's text goes into a callout
const WIDEST_CALLOUT = 330; // px

const isMarked = (operation) => operation === state.hovered || operation === state.kept;

/** Without a contradiction, only the culprit is called wrong. The failure's other operations just get a red frame. */
function look(operation) {
  if (!state.part.accused.includes(operation)) return lookInTheOrder(operation);
  if (data.contradiction || operation === state.part.culprit) return LOOKS.culprit;
  return { ...lookInTheOrder(operation), edge: "bad", dash: [], isStrong: true };
}

function lookInTheOrder(operation) {
  if (state.order && state.order.place[operation] >= 0) return LOOKS.placed;
  return state.order && state.order.refused.has(operation) ? LOOKS.refused : LOOKS.rest;
}

function drawHistory(c, visible) {
  const { times, clients } = state.part;
  if (state.byTime) drawAxis(c, timeText);
  else drawAxis(c, (nth) => timeText(times[nth], (times.at(-1) - times[0]) / 1e4), 1);
  inLanes(c, () => {
    const shown = [];
    for (const lane of visible) drawLane(c, lane, shown);
    if (state.order) drawOrder(c);
    drawTexts(c, shown);
    drawCycle(c);
  });
  drawNames(c, visible, "client", (lane) => {
    labelBetween(c, clients[lane.number], 12, gutter - 12, barTop(lane) + BAR / 2);
  });
}

/** Finds the first of a lane's operations that is not wholly left of the view. They begin and end in order. */
const firstShown = (all) => firstWhere(all.length, (nth) => state.part.shownEnd[all[nth]] >= view.from);

function drawLane(c, lane, shown) {
  const { part } = state;
  const all = part.lanes[lane.number];
  let drawnTo = -1; // px; only one bar is drawn per pixel column
  for (let nth = firstShown(all); nth < all.length && part.begin[all[nth]] <= view.to; nth++) {
    const operation = all[nth];
    const [left, right] = barEnds(part.begin[operation], part.shownEnd[operation]);
    const marked = isMarked(operation);
    if (right < drawnTo + 1 && !marked && !part.accused.includes(operation)) continue;
    drawnTo = Math.max(drawnTo, right);
    const never = part.return[operation] === null;
    drawOperation(c, look(operation), [left, right], barTop(lane), BAR, { marked, never });
    // If a label is longer than its bar, it may go on up to the next bar.
    const next = nth + 1 < all.length ? x(part.begin[all[nth + 1]]) : width;
    shown.push([operation, left, clamp(next - 4, right, right + 220)]);
  }
}

function drawTexts(c, shown) {
  for (const [operation, left, limit] of shown) {
    const from = Math.max(left, gutter) + 6;
    const room = limit - from - 5;
    const { text, symbol, isStrong } = look(operation);
    const whole = symbol + letterOf(operation) + data.texts[state.part.text[operation]];
    setText(c, colours[text], 12, isStrong ? 600 : 400);
    if (operation === state.part.culprit && room < LEAST_FOR_THE_CULPRIT) drawCallout(c, operation, whole, from - 6);
    else if (room >= 12) labelBetween(c, whole, from, from + room, barTop(laneOf(operation)) + BAR / 2 + 0.5);
  }
}

/** Names an operation below its bar, which begins at `left`, or above it if there is no room. */
function drawCallout(c, operation, whole, left) {
  const text = clipped(c, whole, Math.min(width - gutter - 20, WIDEST_CALLOUT));
  const px = clamp(left, gutter + 8, width - textWidth(c, text) - 8);
  const top = barTop(laneOf(operation));
  labelAt(c, text, [[px, top + BAR + 15], [px, top - 15]], {
    rank: RANK.frame,
    plate: { fill: colours["bad-fill"], edge: colours.bad },
    pointer: [left + 1, top + BAR / 2],
  });
}

function drawOrder(c) {
  const { part, order: { placed, points } } = state;
  // The dots in view, and one more on either side, so that the line reaches the edges.
  const first = Math.max(0, lowerBound(points, view.from) - 1);
  const last = Math.min(placed.length, lastUpTo(points, view.to) + 2);
  const density = (last - first) / width; // dots per pixel
  const dense = density > 0.12;

  c.lineJoin = "round";
  c.globalAlpha = dense ? Math.max(0, 0.4 - density * 0.6) : 0.75;
  c.beginPath();
  for (let i = first; i < last; i++) c.lineTo(x(points[i]), dotY(placed[i]));
  stroke(c, colours.accent, dense ? 0.8 : 1.6);
  c.globalAlpha = 1;

  const end = placed.length ? [x(points.at(-1)), dotY(placed.at(-1))] : [x(view.span[0]), AXIS];
  if (!data.contradiction?.edges.length) drawRefused(c, ...end);

  let numberedTo = -Infinity;
  for (let i = first; i < last; i++) {
    const operation = placed[i];
    const [at, y] = [x(points[i]), dotY(operation)];
    if (points[i] > part.shownEnd[operation]) { // it took effect after its client had given it up
      drawLines(c, colours.bar, 1.2, [[Math.max(x(part.shownEnd[operation]), gutter), y, at, y]], [2, 3]);
    }
    if (dense) continue;
    const marked = isMarked(operation);
    drawEffect(c, at, y, marked);
    if (marked || at > numberedTo) {
      const label = String(i + 1);
      setText(c, marked ? colours.text : colours.soft, 10.5, marked ? 700 : 500, "center");
      const rank = marked ? RANK.strong : RANK.plain;
      labelAt(c, label, [[at, y + 11]], { rank, rim: laneColour(laneOf(operation)) });
      numberedTo = at + 3 + textWidth(c, label) / 2;
    }
  }
}

/** Draws a line from the last dot to each operation that could come next in time, but whose result would be wrong. */
function drawRefused(c, fromX, fromY) {
  const { part, order } = state;
  for (const operation of order.refused) {
    const left = x(part.begin[operation]);
    const right = x(Math.min(part.shownEnd[operation], view.span[1]));
    const at = clamp(fromX + 14, left + 4, Math.max(right - 4, left));
    const top = barTop(laneOf(operation));
    const y = fromY < top ? top : top + BAR;
    drawLines(c, colours.bad, 1.4, [[fromX, fromY, at, y]], [5, 4]);
    drawLines(c, colours.bad, 1.4, cross(at, y, 4));
  }
}

/** Draws the overview strip: the number of running operations over time, the culprit, and the end of the order. */
function drawWholeHistory(c, high) {
  const { part, order } = state;
  const columns = new Uint16Array(Math.ceil(width) + 1);
  for (let i = 0; i < part.count; i++) {
    const right = Math.min(overviewX(part.shownEnd[i]), width);
    for (let px = Math.floor(overviewX(part.begin[i])); px <= right; px++) columns[px] += 1;
  }
  const most = columns.reduce((a, b) => Math.max(a, b), 1);
  columns.forEach((busy, px) => {
    const tall = (busy / most) * (high - 10);
    if (busy) fillBox(c, colours.bar, px, high - 4 - tall, 1, tall, 0.6);
  });
  if (part.culprit !== null) {
    markOverview(c, colours.bad, 2, part.begin[part.culprit]);
    setText(c, colours.bad, 11, 700);
    c.fillText("✗", overviewX(part.begin[part.culprit]) + 4, 9);
  }
  if (order && part.verdict !== "ok" && order.placed.length) markOverview(c, colours.accent, 1.5, order.points.at(-1));
}
