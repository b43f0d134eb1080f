// Marks the cause in the chart: the events that the verdict names, the links of the chain, and the events of findings
// and clues. Each mark is a ring, which is drawn whatever the filters say. Its callout stands in a strip below the lanes,
// where it can hide nothing.

const { cause } = data;
const MOST_HINTS = 6; // marks of findings and clues
const CALLOUT = { row: 21, usual: 300, widest: 330, gap: 8 }; // px; `gap` is above the first row
const MOST_CALLOUT_ROWS = 4;
const MARK_LOOKS = {
  named: { line: "bad", fill: "bad-fill", text: "bad-text" },
  link: { line: "accent", fill: "placed", text: "placed-text" },
  hint: { line: "doubt", fill: "doubt-fill", text: "doubt" },
};

/** Returns the page's event for a journal number, or -1. The event itself wins over a role change that it causes. */
function eventNumbered(number) {
  if (!number) return -1;
  let found = -1;
  for (let event = events.order.indexOf(number); event >= 0; event = events.order.indexOf(number, event + 1)) {
    if (![ROLE_BEGINS, INTERVAL_ENDS, BAND_ENDS].includes(events.type[event])) return event;
    found = event;
  }
  const call = calls.endOrder.indexOf(number); // a call of the test on a server is one event, with its result
  return call >= 0 ? events.order.indexOf(calls.order[call]) : found;
}

/** The marks, the most important first. Each is { kind, event or -1, message or -1, host, at, links }. */
const marks = (() => {
  const all = [];
  const markOf = (kind, event, host = events.host[event], at = events.at[event]) => {
    const known = event >= 0 && all.find((mark) => mark.event === event);
    const message = event >= 0 && thingOf(event).type === "message" ? events.row[event] : -1;
    if (!known) all.push({ kind, event, message, host, at, links: [] });
    return known || all.at(-1);
  };
  const known = (numbers) => [...new Set(numbers)].map(eventNumbered).filter((event) => event >= 0);
  for (const event of known(cause.named)) markOf("named", event);
  for (const link of cause.chain) {
    const event = eventNumbered(link.event);
    (event >= 0 ? markOf("link", event) : markOf("link", -1, hosts.indexOf(link.host), link.at)).links.push(link);
  }
  for (const event of known(cause.marked).slice(0, MOST_HINTS)) markOf("hint", event);
  return all.filter((mark) => mark.at <= END);
})();

const hostsOf = ({ host, message }) => (message < 0 ? [host] : [host, messages.from[message], messages.to[message]]);
const markedHosts = new Set(marks.flatMap(hostsOf));
/** The most important first. If a verdict begins with a clerk, the first call is that of the server that answered it. */
const guiltyHosts = [
  ...[hosts.indexOf(cause.blamed_host)].filter(isServer), hosts.indexOf(cause.chain[0]?.host), ...markedHosts,
];
const markedEvents = new Set(marks.map((mark) => mark.event));
const markedMessages = new Set(marks.map((mark) => mark.message).filter((message) => message >= 0));

/** The requests whose replies the verdict names. */
const answered = marks.filter((mark) => mark.kind === "named" && mark.message >= 0)
  .map((mark) => messages.request[mark.message]).filter((request) => request >= 0 && !markedMessages.has(request));

function markText({ kind, event, message, links }) {
  const numbers = links.filter((link) => link.number).map((link) => `[${link.number}]`);
  const signs = kind === "named" || links.some((link) => !link.number) ? ["✗", ...numbers] : numbers;
  if (message < 0) return [...signs, event < 0 ? links[0].text || links[0].function : eventText(event)].join(" ");
  const fateText = { [ARRIVAL]: " arrives", [LOSS]: " is lost" }[events.type[event]] ?? "";
  return [...signs, `${routeOf(message)}: ${labelOf(message)}${fateText}`].join(" ");
}

/** Returns a mark's position in px, or null if its lane is hidden. */
function markPoint({ event, message, host, at }) {
  const lane = laneOf[host] ?? (host < 0 ? lanes[0] : null);
  if (!lane) return null;
  if (message >= 0) return [x(at), edge(host, messages[host === messages.from[message] ? "to" : "from"][message])];
  if (events.type[event] === NOTE) return [x(at), noteY(events.row[event])];
  return [x(at), isServer(host) ? marksY(lane) : laneTop(lane) + (host < 0 ? BAND : CLERK) / 2];
}

function drawMarkedMessages(c) {
  for (const request of answered) drawLook(c, [request], colours[KINDS[messages.kind[request]]], false, 2, true);
  labelMessages(c, answered, true);
  for (const { kind, message } of marks.filter((mark) => mark.message >= 0).reverse()) {
    drawLook(c, [message], colours[MARK_LOOKS[kind].line], messages.request[message] >= 0, 2.8, true);
  }
}

/** Returns the arrow head that points to a place out of view, or "" if the place is in view. */
function towards([px, py]) {
  if (px < gutter) return "◂";
  if (px > width) return "▸";
  if (py < AXIS) return "▴";
  return py > height ? "▾" : "";
}

function drawCause(c) {
  const placed = marks.map((mark) => [mark, markPoint(mark)]).filter(([, point]) => point);
  inLanes(c, () => {
    drawMarkedMessages(c);
    const visible = placed.filter(([, point]) => !towards(point));
    for (const [{ kind }, [px, py]] of visible) {
      drawLines(c, colours[MARK_LOOKS[kind].line], 1, [[px, py, px, height]], [1, 3]);
    }
    visible.sort(([a], [b]) => a.links.length - b.links.length); // a ring with a number is drawn over one without
    for (const [mark, point] of visible) drawRing(c, mark, point);
  });
  if (!marks.length) return;
  const high = chart.clientHeight - height;
  fillBox(c, colours.page, 0, height, width, high);
  drawLines(c, colours.line, 1, [[0, height + 0.5, width, height + 0.5]]);
  within(c, gutter, height, width - gutter, high, () => placed.forEach(([mark, point]) => drawCallout(c, mark, point)));
}

function drawRing(c, mark, [px, py]) {
  const colour = colours[MARK_LOOKS[mark.kind].line];
  const number = mark.links.find((link) => link.number)?.number;
  const isChosen = mark.links.includes(shownStop());
  fillDot(c, isChosen ? colour : colours.page, px, py, number ? 7.5 : 5.5);
  stroke(c, colour, 2);
  setText(c, isChosen ? colours.page : colour, 10, 700, "center");
  if (number) labelAt(c, String(number), [[px, py + 0.5]], { rank: RANK.callout, subject: mark });
  reserve(c, [px - 8, py - 8, px + 8, py + 8], RANK.strong);
}

/** A mark that is out of view has a callout too, while the verdict is in view. */
function drawCallout(c, mark, point) {
  const look = MARK_LOOKS[mark.kind];
  const isChosen = mark.links.includes(shownStop());
  const side = towards(point);
  if (side && (mark.kind === "hint" || !isInView(data.verdict_at))) return;
  setText(c, colours[isChosen ? "page" : look.text], 11.5, 650, "center");
  const whose = side && `${side} ${mark.message < 0 ? `${hostName(mark.host)} ` : ""}`;
  const text = clipped(c, whose + markText(mark), Math.min(width - gutter - 24, CALLOUT.widest));
  labelAt(c, text, calloutSpots(point[0], textWidth(c, text) / 2 + PLATE[0]), {
    rank: RANK.callout,
    plate: { fill: colours[isChosen ? look.line : look.fill], edge: colours[look.line] },
    pointer: side ? null : [point[0], height],
    subject: mark,
  });
}

/** Returns the height in px that the callouts need. They get at most a quarter of the chart, or else two rows. */
function calloutRoom() {
  if (!marks.length) return 0;
  const wanted = 1 + Math.ceil(((marks.length - 1) * CALLOUT.usual) / Math.max(width - gutter, 1));
  const most = clamp(Math.floor(chart.clientHeight / 4 / CALLOUT.row), 2, MOST_CALLOUT_ROWS);
  return CALLOUT.gap + Math.min(wanted, most) * CALLOUT.row;
}

/** Returns possible centres for a callout that is 2 * `half` px wide. Those that are below `px` come first. */
function calloutSpots(px, half) {
  const spots = [];
  for (let top = height + CALLOUT.gap; top + CALLOUT.row <= chart.clientHeight; top += CALLOUT.row) {
    for (let middle = width - half - 2; middle >= gutter + half; middle -= 6) {
      const aside = Math.abs(middle - px);
      const cost = Math.max(0, aside - half + 8) + aside / 100 + (top - height) / 4;
      spots.push([middle, top + CALLOUT.row / 2 - 1, cost]);
    }
  }
  return spots.sort((a, b) => a[2] - b[2]);
}
