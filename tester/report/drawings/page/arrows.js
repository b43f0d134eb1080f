// Draws messages as arrows between lanes, with one canvas path for each style. If there are too many, it samples them.

const MOST_ARROWS = 2200;
const MOST_LABELLED = 200;
const LOST_WIDTH = 12; // px, at least: most messages are lost at once
const LOST_HEIGHT = 42; // px, at most
const BEYOND_THE_END = 0.07; // of the view's width
const LABEL_HALF = 6; // px, half of a label's height
const LABEL_GAP = "\u2009"; // a thin space, so that adjacent labels do not run together

let drawn = []; // the messages in the last frame
let inView = 0;

/** Returns the messages that pass the filters and are in flight at some time in view, in order. */
function messagesInView() {
  const rows = [];
  for (let nth = lowerBound(latestEnd, view.from); nth < passing.length; nth++) {
    const message = passing[nth];
    if (messages.sent[message] > view.to) break;
    if (messages.last[message] >= view.from) rows.push(message);
  }
  return rows;
}

/** Samples the messages if there are too many. Replies stay with their requests, and panning keeps the sample. */
function thinned(rows) {
  let every = 1;
  while (rows.length / every > MOST_ARROWS) every *= 2;
  if (every === 1) return rows;
  return rows.filter((message) => {
    const first = messages.request[message] >= 0 ? messages.request[message] : message;
    return scattered(first) % every === 0;
  });
}

/** Hashes `number`. Messages repeat periodically, so taking every n-th one would be a biased sample. */
function scattered(number) {
  let mixed = Math.imul(number ^ (number >>> 16), 0x21f0aaad);
  mixed = Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97);
  return (mixed ^ (mixed >>> 15)) >>> 0;
}

/** A marked message that is still under way is drawn up to its target, beyond the end of the run. */
const isOutlasting = (message) => messages.state[message] === UNDERWAY && markedMessages.has(message);

/** Returns the ends of a message's line in px, or null if one of its lanes is hidden. */
function lineOf(message) {
  const [from, to] = [messages.from[message], messages.to[message]];
  const y0 = edge(from, to);
  const y1 = edge(to, from);
  if (y0 === null || y1 === null) return null;
  const x0 = x(messages.sent[message]);
  let x1 = x(messages.end[message]);
  if (messages.state[message] === ARRIVED) return [x0, y0, x1, y1];
  if (isOutlasting(message)) return [x0, y0, x1 + (width - gutter) * BEYOND_THE_END, y1];
  const high = Math.sign(y1 - y0) * Math.min(Math.abs(y1 - y0) * 0.55, LOST_HEIGHT); // a lost message stops short
  if (messages.state[message] === LOST && x1 - x0 < LOST_WIDTH) x1 = x0 + LOST_WIDTH;
  return [x0, y0, x1, y0 + high];
}

/** Returns a message's line, and one more for each time that it arrives again. */
function linesOf(message) {
  const line = lineOf(message);
  if (!line) return [];
  return [line, ...(messages.again.get(message) ?? []).map((at) => [line[0], line[1], x(at), line[3]])];
}

function drawMessages(c) {
  const all = messagesInView();
  inView = all.length;
  drawn = thinned(all);
  const chosen = chosenMessages();
  const crowded = drawn.length > 700;
  const dim = drawn.length > 1500 ? 0.2 : crowded ? 0.35 : drawn.length > 250 ? 0.7 : 0.95;
  const looks = new Map(); // kind and whether it is a reply -> messages
  for (const message of drawn) {
    if (chosen.has(message)) continue;
    const look = messages.kind[message] * 2 + (messages.request[message] >= 0 ? 1 : 0);
    if (!looks.has(look)) looks.set(look, []);
    looks.get(look).push(message);
  }
  c.globalAlpha = dim * (chosen.size ? 0.35 : marks.some((mark) => isInView(mark.at)) ? 0.45 : 1);
  for (const [look, rows] of [...looks].sort((a, b) => rank(a[0]) - rank(b[0]))) {
    drawLook(c, rows, colours[KINDS[look >> 1]], look % 2 === 1 && !crowded, crowded ? 0.8 : 1.2, !crowded);
  }
  c.globalAlpha = 1;
  const isPlain = (message) => !markedMessages.has(message) && !answered.includes(message);
  const labelled = drawn.length <= MOST_LABELLED ? drawn.filter(isPlain) : [];
  if (!chosen.size) labelMessages(c, labelled.sort((a, b) => labelRank(a) - labelRank(b)));
  for (const message of chosen) {
    drawLook(c, [message], colours[KINDS[messages.kind[message]]], messages.request[message] >= 0, 2.6, true);
  }
  labelMessages(c, [...chosen].filter(isPlain), true);
}

/** Ranks labels for when not all fit: requests come first, heartbeats and lost messages last. */
function labelRank(message) {
  const beat = KINDS[messages.kind[message]] === "heartbeat";
  return (messages.request[message] >= 0 ? 1 : 0) + (beat ? 2 : 0) + (messages.state[message] === LOST ? 4 : 0);
}

/** The drawing order of a style. Heartbeats are drawn first, so they lie below the rest. */
const rank = (look) => (KINDS[look >> 1] === "heartbeat" ? 0 : 1 + (look % 2 ? 0 : 1));

function drawLook(c, rows, colour, dashed, thick, withHeads) {
  const lines = [];
  const heads = [];
  const rings = [];
  const losses = [];
  for (const message of rows) {
    const [line, ...duplicates] = linesOf(message);
    if (!line) continue;
    lines.push(line, ...duplicates);
    if (messages.request[message] >= 0) rings.push(...duplicates); // a call waits for only one reply
    else heads.push(...duplicates);
    if (messages.unread.has(message) || isOutlasting(message)) rings.push(line);
    else if (messages.state[message] === ARRIVED) heads.push(line);
    else if (messages.state[message] === LOST) losses.push(line);
  }
  drawLines(c, colour, thick, lines, dashed ? [5, 3] : []);
  c.fillStyle = colour;
  if (withHeads) drawHeads(c, heads, thick > 2 ? 10 : 7);
  if (withHeads) drawRings(c, rings, colour);
  if (losses.length) drawLosses(c, losses, thick);
}

function drawHeads(c, lines, size) {
  c.beginPath();
  for (const [x0, y0, x1, y1] of lines) {
    const length = Math.hypot(x1 - x0, y1 - y0) || 1;
    const [dx, dy] = [(x1 - x0) / length, (y1 - y0) / length];
    c.moveTo(x1, y1);
    c.lineTo(x1 - dx * size - dy * size * 0.4, y1 - dy * size + dx * size * 0.4);
    c.lineTo(x1 - dx * size + dy * size * 0.4, y1 - dy * size - dx * size * 0.4);
    c.closePath();
  }
  c.fill();
}

function drawRings(c, lines, colour) {
  for (const [, , x1, y1] of lines) {
    fillDot(c, colour, x1, y1, 4);
    fillDot(c, colours.page, x1, y1, 2.6);
  }
}

function drawLosses(c, lines, thick) {
  const before = c.globalAlpha;
  c.globalAlpha = Math.min(1, before * 1.3);
  const strokes = lines.flatMap(([, , x1, y1]) => cross(x1, y1, thick > 2 ? 5 : 3.5));
  drawLines(c, colours.bad, Math.max(1.3, thick), strokes);
  c.globalAlpha = before;
}

const labelOf = (message) => texts[messages.label[message]];

/** Draws the messages' labels beside their lines, where they hide no arrow. Only a chosen message's label always fits. */
function labelMessages(c, rows, isStrong = false) {
  if (!rows.length) return;
  const chosen = chosenMessages();
  const arrows = [...drawn, ...markedMessages, ...answered].flatMap(linesOf);
  for (const message of rows) {
    const line = lineOf(message);
    if (!line) continue;
    setText(c, colours[KINDS[messages.kind[message]]], 11, isStrong ? 600 : 400);
    const lost = messages.state[message] === LOST ? ` ✗ ${texts[messages.lost[message]]}` : "";
    const text = LABEL_GAP + labelOf(message) + lost + LABEL_GAP;
    const wide = textWidth(c, text);
    const spots = spotsBeside(line, wide);
    const clear = spots.filter(([px, py]) => !isOverBar(py, 7, isStrong ? 0 : MARKS)
      && !arrows.some((arrow) => crosses(arrow, [px - 1, py - LABEL_HALF, px + wide + 1, py + LABEL_HALF])));
    const options = { rank: isStrong ? RANK.strong : RANK.aside, rim: colours.page };
    labelAt(c, text, chosen.has(message) ? [...clear, ...spots] : clear, options);
  }
}

/** Returns where a label that is `wide` px wide can begin, at the right of a line and then at its left. */
function spotsBeside([x0, y0, x1, y1], wide) {
  const gap = 3 + Math.min(Math.abs((x1 - x0) / (y1 - y0 || 1)) * LABEL_HALF, 40); // a flat line needs more
  return [gap, -gap - wide].flatMap((by) =>
    [0.5, 0.35, 0.65, 0.2, 0.8].map((share) => [x0 + (x1 - x0) * share + by, y0 + (y1 - y0) * share]));
}

/** Whether a line passes through a box. */
function crosses([x0, y0, x1, y1], [left, top, right, bottom]) {
  if (Math.max(y0, y1) < top || Math.min(y0, y1) > bottom) return false;
  if (y0 === y1) return Math.max(x0, x1) >= left && Math.min(x0, x1) <= right;
  const xAt = (py) => x0 + (x1 - x0) * clamp((py - y0) / (y1 - y0), 0, 1);
  return Math.max(xAt(top), xAt(bottom)) >= left && Math.min(xAt(top), xAt(bottom)) <= right;
}

/** Whether a text within `half` px of `y` would hide a clerk's operation, or a server's role or the px `below` it. */
function isOverBar(y, half, below = 0) {
  return lanes.some((lane) => {
    const top = laneTop(lane) + (isServer(lane.host) ? 3 : (CLERK - BAR) / 2);
    return lane.host >= 0 && y + half > top && y - half < top + (isServer(lane.host) ? ROLE + below : BAR);
  });
}

/** Returns the hovered or selected message, together with its request or its replies. */
function chosenMessages() {
  const chosen = new Set();
  for (const thing of [state.kept, state.hovered]) {
    if (!thing || thing.type !== "message") continue;
    chosen.clear();
    chosen.add(thing.row);
    if (messages.request[thing.row] >= 0) chosen.add(messages.request[thing.row]);
    for (const reply of messages.replies.get(thing.row) || []) chosen.add(reply);
  }
  return chosen;
}

/** Returns the message whose arrow is nearest to a point, or -1 if none is within a few px. */
function messageAt(px, py) {
  let best = -1;
  let distance = 6; // px
  for (const message of [...chosenMessages(), ...markedMessages, ...answered, ...drawn]) {
    const line = lineOf(message);
    if (!line) continue;
    const off = fromLine(px, py, line);
    if (off < distance) [best, distance] = [message, off];
  }
  return best;
}

function fromLine(px, py, [x0, y0, x1, y1]) {
  const [dx, dy] = [x1 - x0, y1 - y0];
  const share = Math.min(1, Math.max(0, ((px - x0) * dx + (py - y0) * dy) / (dx * dx + dy * dy || 1)));
  return Math.hypot(px - x0 - dx * share, py - y0 - dy * share);
}
