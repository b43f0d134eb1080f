// Handles the lists, the pointer, buttons and keys, and starts the page.

function showPartition(number) {
  state.part = laidOut(data.partitions[number]);
  placeOnAxis(state.part);
  state.hovered = -1;
  state.kept = -1;
  state.keptOrder = -1;
  view.top = 0;
  const illegal = state.part.culprit !== null;
  element("culprit").hidden = !illegal;
  for (const each of document.querySelectorAll(".when-illegal")) each.hidden = !illegal;
  for (const each of document.querySelectorAll(".when-partial")) each.hidden = state.part.verdict === "ok";
  const select = element("partial");
  element("partial-label").hidden = state.part.verdict === "ok" || !state.part.orders.length;
  const left = state.part.left_out ? `; ${state.part.left_out} shorter ones are not on this page` : "";
  select.replaceChildren(...state.part.orders.slice(0, 200).map((order, nth) =>
    new Option(`${nth + 1} of ${state.part.orders.length}: ${order.placed.length} of ${state.part.count} operations`, nth)));
  select.title = `the longest orders in which all results are right${left}`;
  layOut();
  chooseOrder();
  show(...firstView(state.part));
}

/**
 * Chooses the order to draw. In order of preference: one that contains the operation under the pointer, the user's
 * choice, the longest one that gets stuck at the culprit, the longest one.
 */
function chooseOrder() {
  const { part } = state;
  let number = state.keptOrder;
  if (number < 0) number = Math.max(0, part.orders.findIndex((order) => order.refused.has(part.culprit)));
  if (state.kept < 0 && state.hovered >= 0 && part.verdict !== "ok") {
    const order = part.orders[number];
    if (order) prepare(part, order);
    const better = part.longest[state.hovered];
    if (order && order.place[state.hovered] < 0 && better >= 0) number = better;
  }
  state.order = part.orders[number] || null;
  if (state.order) prepare(part, state.order);
  element("partial").value = String(number);
  element("previous").disabled = element("next").disabled = !state.order;
}

function keep(operation) {
  state.kept = operation;
  if (operation >= 0 && state.part.verdict !== "ok") {
    const shown = state.order && state.order.place[operation] >= 0;
    state.keptOrder = shown ? state.part.orders.indexOf(state.order) : state.part.longest[operation];
  } else if (operation < 0) {
    state.keptOrder = -1;
  }
  chooseOrder();
  draw();
}

function operationAt(px, py) {
  const { part } = state;
  if (px < gutter || !laneAt(py)) return -1;
  const lane = part.lanes[laneAt(py).number];
  let best = -1;
  let distance = 5; // px
  for (let nth = Math.max(0, firstShown(lane) - 1); nth < lane.length; nth++) {
    const left = x(part.begin[lane[nth]]);
    if (left > px + 5) break;
    const off = Math.max(left - px, px - x(part.shownEnd[lane[nth]]), 0);
    if (off < distance || (off === 0 && lane[nth] === part.culprit)) [best, distance] = [lane[nth], off];
  }
  return best;
}

// A result that fails the test at once does not enter the history.
const NEVER = data.failure ? "never, or with a result that failed the test" : "never";

function tipParts(operation) {
  const { part, order } = state;
  const place = order ? order.place[operation] : -1;
  const [call, back] = [part.call[operation], part.return[operation]];
  const stateAfter = (count) => data.texts[count ? order.states[count - 1] : part.initial];
  const isRefused = order && order.refused.has(operation);
  const rows = [
    ["client", part.clients[part.lane[operation]]],
    ["called", timeText(call, 0)],
    ["returned", back === null ? NEVER : `${timeText(back, 0)}, after ${timeText(back - call, 0)}`],
  ];
  if (place >= 0) {
    rows.push(["in the order", `${place + 1} of ${order.placed.length}`]);
    rows.push(["state before", stateAfter(place)], ["state after", stateAfter(place + 1)]);
  } else if (order) {
    const isOptional = back === null && part.verdict === "ok";
    rows.push(["in the order", isOptional ? "nowhere: it may not have taken effect" : "nowhere"]);
    if (isRefused) rows.push(["state there", stateAfter(order.placed.length)]);
  }
  const role = blamedPartition && operation === part.culprit ? "the culprit"
    : data.contradiction || !blamedPartition ? "part of the contradiction" : "involved in the failure";
  const note = part.accused.includes(operation) ? `✗ ${role}: see the top of the page`
    : isRefused && "✗ could come next in time, but its result is impossible in that state";
  return [node("strong", data.texts[part.text[operation]]), list(rows), ...(note ? [node("p", note, "bad")] : [])];
}

/** Shows an operation's tooltip, which depends on the order that is drawn. */
const describe = (operation, px, py) =>
  showTip(`${operation} in ${state.part.orders.indexOf(state.order)}`, () => tipParts(operation), px, py);

/** Selects an operation, scrolls to it and shows its tooltip. Keys and buttons call this. */
function goTo(operation) {
  if (operation === null || operation < 0) return;
  state.hovered = -1;
  keep(operation);
  const { part, order } = state;
  const [begin, end] = [part.begin[operation], part.shownEnd[operation]];
  const place = order ? order.place[operation] : -1;
  reveal(place >= 0 ? order.points[place] : (begin + end) / 2, laneOf(operation), end - begin);
  describe(operation, x(begin), dotY(operation));
}

function step(by) {
  const { order, kept } = state;
  if (!order || !order.placed.length) return;
  const place = kept >= 0 ? order.place[kept] : -1;
  const next = place < 0 ? (by > 0 ? 0 : order.placed.length - 1) : place + by;
  goTo(order.placed[clamp(next, 0, order.placed.length - 1)]);
}

function setAxis(byTime) {
  if (state.byTime === byTime) return;
  state.byTime = byTime;
  element("by-time").setAttribute("aria-pressed", String(byTime));
  element("by-order").setAttribute("aria-pressed", String(!byTime));
  placeOnAxis(state.part);
  if (state.order) prepare(state.part, state.order);
  fit();
}

function point(px, py) {
  const operation = operationAt(px, py);
  chart.classList.toggle("over", operation >= 0);
  if (operation !== state.hovered) {
    state.hovered = operation;
    chooseOrder();
    draw();
  }
  if (operation >= 0) describe(operation, px, py);
  else hideTip();
}

const CHART = {
  layOut,
  draw: drawHistory,
  drawOverview: drawWholeHistory,
  onView: hideTip,
  onPoint: point,
  onClick(px, py) {
    keep(operationAt(px, py));
    point(px, py);
  },
  onLeave: (event) => event.pointerType === "touch" || point(-1, -1), // a finger leaves after every tap
  keys: {
    ArrowLeft: () => move(-120),
    ArrowRight: () => move(120),
    ArrowUp: () => move(0, -LANE_LEAST),
    ArrowDown: () => move(0, LANE_LEAST),
    n: () => step(1),
    p: () => step(-1),
    c: () => goTo(state.part.culprit),
    t: () => setAxis(!state.byTime),
    Escape: () => {
      hideTip();
      keep(-1);
    },
  },
};

onClicks({
  next: CHART.keys.n,
  previous: CHART.keys.p,
  culprit: CHART.keys.c,
  "by-time": () => setAxis(true),
  "by-order": () => setAxis(false),
});
element("partition").addEventListener("change", (event) => showPartition(Number(event.target.value)));
element("partial").addEventListener("change", (event) => {
  state.kept = -1;
  state.keptOrder = Number(event.target.value);
  chooseOrder();
  draw();
});

const count = data.partitions.reduce((sum, part) => sum + part.call.length, 0);
const verdicts = data.partitions.map((part) => part.verdict);
const verdict = ["illegal", "unknown"].find((each) => verdicts.includes(each)) || "ok";
const HEADLINES = { ok: data.property[0].toUpperCase() + data.property.slice(1), illegal: `Not ${data.property}`, unknown: "Not decided" };
const OTHERWISE = {
  ok: "Each operation can take effect at one instant between its call and its return (the dots), and in that order all results are right.",
  illegal: "There is no order of all operations in which their results are right.",
  unknown: "The check ended before it had found an order of all operations.",
};

/** A failed test is the heading, whatever the checker says about its history. */
function showFailure({ title, verdict: text, is_about_the_history: isExplained, blamed, earlier }) {
  document.title = `${title}: the clients' history`;
  Object.assign(element("verdict"), { textContent: `✗ ${title} failed`, className: "illegal" });
  Object.assign(element("failure"), { textContent: text, hidden: false });
  element("earlier").append(node("b", "Earlier: "), earlier);
  element("earlier").hidden = !earlier;
  const why = data.contradiction?.headline ?? (isExplained ? "" : data.explanation);
  const lacksResult = blamedPartition?.return[blamed[0]] === null;
  const findings = {
    ok: lacksResult ? `The run ended before the culprit's result entered the history. The other results are ${data.property}.`
      : `The history itself is ${data.property}, so the test failed for another reason.`,
    illegal: `The history is not ${data.property}. ${why}`,
    unknown: OTHERWISE.unknown,
  };
  element("explanation").textContent = findings[verdict];
  if (!data.contradiction) element("accused").textContent = "the culprit; a red frame means involved in the failure";
}

function keepSettings() {
  const select = element("partition");
  keepInAddress("partition", () => select.value, (text) => {
    if (!(Number(text) in data.partitions)) return;
    select.value = Number(text);
    showPartition(Number(text));
  });
  keepSwitchInAddress("even-steps", () => !state.byTime, CHART.keys.t);
  keepInAddress("order", () => String(state.keptOrder), (text) => {
    state.keptOrder = state.part.orders[Number(text)] ? Number(text) : -1;
    chooseOrder();
  });
  keepInAddress("operation", () => String(state.kept), (text) => keep(Number(text) in state.part.lane ? Number(text) : -1));
  keepInAddress("view", () => [view.from, view.to].join(), (text) => {
    const [from, to] = text.split(",").map(Number);
    if (Number.isFinite(to - from) && from < to) show(from, to);
  });
}

if (data.failure) {
  showFailure(data.failure);
} else {
  element("verdict").textContent = `${VERDICTS[verdict]} ${HEADLINES[verdict]}`;
  element("verdict").className = verdict;
  element("explanation").textContent = data.contradiction?.headline || data.explanation || OTHERWISE[verdict];
  document.title = `${HEADLINES[verdict]}: ${count} operations`;
}

if (!data.partitions.length || !count) {
  element("explanation").textContent = "The history has no operations.";
  for (const each of [element("toolbar"), chart, overview]) each.hidden = true;
} else {
  const rank = { illegal: 0, unknown: 1, ok: 2 };
  const numbers = data.partitions.map((_, number) => number);
  const culprits = (number) => (data.partitions[number].culprit === null ? 1 : 0);
  numbers.sort((a, b) => culprits(a) - culprits(b) || rank[verdicts[a]] - rank[verdicts[b]] || a - b);
  element("partition").replaceChildren(...numbers.map((number) => {
    const part = data.partitions[number];
    const size = part.call.length === 1 ? "1 operation" : `${part.call.length} operations`;
    return new Option(`${VERDICTS[part.verdict]} ${part.name} (${size})`, number);
  }));
  element("partition-label").hidden = data.partitions.length < 2;
  if (data.contradiction) listContradiction();
  element("partition").value = blamedPartition ? data.failure.partition : numbers[0];
  showPartition(Number(element("partition").value));
  startChart(CHART);
  keepSettings();
}
