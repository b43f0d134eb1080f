// Unpacks the linearizations that visualize.py has written, and places operations and their dots on the time axis.
// The page's scripts form one module with those of tester/base/pages.

const data = await pageData();

const LANE_LEAST = 46; // px, the height of a client's lane; it grows if there is room
const LANE_MOST = 66;
const LANES_IN_VIEW = 5; // at least this many lanes fit on any screen
const BAR = 24; // px, the height of an operation's bar
const GUTTER_MOST = 120; // px, the width of the clients' names on the left
const VERDICTS = { ok: "✓", illegal: "✗", unknown: "?" };

/** The partition with the operations that a failed test is about, or null. */
const blamedPartition = data.failure?.blamed.length ? data.partitions[data.failure.partition] : null;

const state = {
  part: null, // the partition, laid out
  order: null, // the linearization that is drawn
  byTime: true, // whether the axis shows time; else each call and return is one even step
  hovered: -1, // the operation under the pointer
  kept: -1, // the operation that was clicked on
  keptOrder: -1, // the order that the user chose, from the list or by a click
};

/** Unpacks the orders. Each is stored as the length of the prefix shared with the previous one, plus the rest. */
function orders(partition) {
  const all = [];
  let placed = [];
  let states = [];
  for (const { shared, rest, states: after, refused } of partition.partials) {
    placed = placed.slice(0, shared).concat(rest);
    states = states.slice(0, shared).concat(after);
    all.push({ placed, states, refused: new Set(refused), place: null, points: null });
  }
  return all.sort((a, b) => b.placed.length - a.placed.length);
}

function laidOut(partition) {
  const count = partition.call.length;
  const part = { ...partition, count, orders: orders(partition), lanes: partition.clients.map(() => []) };
  const { contradiction } = data;
  const isHere = contradiction && data.partitions[contradiction.partition] === partition;
  const blamed = partition === blamedPartition ? data.failure.blamed : [];
  // The checker's own culprit counts only if no test has blamed another.
  const stuck = blamedPartition || partition.culprit === null ? [] : [partition.culprit];
  part.accused = isHere ? contradiction.operations : [...blamed, ...stuck];
  part.culprit = blamed[0] ?? part.accused.at(-1) ?? null;
  if ((isHere || blamed.length) && part.clients.length > LANES_IN_VIEW) { // the lanes of the accused come first
    const sorted = [...new Set([...part.accused.map((operation) => part.lane[operation]), ...part.clients.keys()])];
    const places = new Map(sorted.map((lane, place) => [lane, place]));
    part.clients = sorted.map((lane) => partition.clients[lane]);
    part.lane = partition.lane.map((lane) => places.get(lane));
  }
  // For each operation, the longest order that contains it: the first one, since they are sorted by length.
  part.longest = new Int32Array(count).fill(-1);
  part.orders.forEach((order, number) => {
    for (const operation of order.placed) if (part.longest[operation] < 0) part.longest[operation] = number;
  });
  const times = new Set();
  for (let i = 0; i < count; i++) {
    times.add(part.call[i]);
    if (part.return[i] !== null) times.add(part.return[i]);
    part.lanes[part.lane[i]].push(i);
  }
  part.times = Float64Array.from(times).sort();
  for (const lane of part.lanes) lane.sort((a, b) => part.call[a] - part.call[b]);
  return part;
}

/** Places operations on the current axis. One that never returned is drawn up to its client's next call. */
function placeOnAxis(part) {
  const steps = new Map();
  part.times.forEach((time, step) => steps.set(time, step));
  const on = (time) => (state.byTime ? time : steps.get(time));
  const first = part.count ? on(part.times[0]) : 0;
  const last = part.count ? on(part.times[part.times.length - 1]) : 1;
  const pad = (last - first || 1) * 0.03;
  view.span = [first - pad, last + pad];
  view.least = state.byTime ? wholeTime() * 1e-7 : 1;
  part.begin = new Float64Array(part.count);
  part.end = new Float64Array(part.count); // Infinity: it never returned
  part.shownEnd = new Float64Array(part.count);
  for (let i = 0; i < part.count; i++) {
    part.begin[i] = on(part.call[i]);
    part.end[i] = part.return[i] === null ? Infinity : on(part.return[i]);
  }
  for (const lane of part.lanes) {
    lane.forEach((operation, nth) => {
      const next = nth + 1 < lane.length ? part.begin[lane[nth + 1]] : last + pad * 0.6;
      part.shownEnd[operation] = Math.min(part.end[operation], Math.max(next, part.begin[operation]));
    });
  }
  for (const order of part.orders) order.points = null;
}

/** Computes each operation's place in an order, and the order's dots on the current axis. */
function prepare(part, order) {
  if (order.points) return;
  order.place = new Int32Array(part.count).fill(-1);
  order.placed.forEach((operation, i) => { order.place[operation] = i; });
  order.points = linearizationPoints(order.placed, part.begin, part.end, view.span[1]);
}

function layOut() {
  const { clients } = state.part;
  const c = chart.getContext("2d");
  setText(c, colours.text, 12, 600);
  gutter = clamp(Math.max(...clients.slice(0, 500).map((name) => textWidth(c, name))), 30, GUTTER_MOST) + 28;
  const each = clamp((height - AXIS) / clients.length, LANE_LEAST, LANE_MOST);
  lanes = clients.map((_, number) => ({ number, top: number * each, height: each }));
}

const laneOf = (operation) => lanes[state.part.lane[operation]];
const barTop = (lane) => laneTop(lane) + (lane.height - BAR) / 2 - 4;
const dotY = (operation) => barTop(laneOf(operation)) + BAR;

/** Formats a time with enough digits for steps of size `step`, or with all digits if `step` is 0. */
function timeText(time, step) {
  if (time === undefined) return "";
  if (data.time_unit !== "ns") return `${tidy(time.toFixed(digitsFor(step)))} ${data.time_unit}`.trim();
  const [scale, unit] = unitOf(time);
  return `${tidy((time / scale).toFixed(digitsFor((step || 1) / scale)))} ${time === 0 ? "" : unit}`.trim();
}
