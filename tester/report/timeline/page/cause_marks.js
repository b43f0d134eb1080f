// Marks the cause in the chart: the events that the verdict names, the links of the chain, and the events of findings
// and clues. Each mark has a callout, and is drawn whatever the filters say.

const { cause } = data;
const MOST_HINTS = 6; // marks of findings and clues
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
const markedEvents = new Set(marks.map((mark) => mark.event));
const markedMessages = new Set(marks.map((mark) => mark.message).filter((message) => message >= 0));

/** The requests whose replies the verdict names. */
const answered = marks.filter((mark) => mark.kind === "named" && mark.message >= 0)
  .map((mark) => messages.request[mark.message]).filter((request) => request >= 0 && !markedMessages.has(request));

function markText({ kind, event, message, links }) {
  const signs = [...(kind === "named" ? ["✗"] : []), ...links.map((link) => `[${cause.chain.indexOf(link) + 1}]`)];
  if (message < 0) return [...signs, event < 0 ? links[0].text : eventText(event)].join(" ");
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

function drawCause(c) {
  for (const request of answered) drawLook(c, [request], colours[KINDS[messages.kind[request]]], false, 2, true);
  labelMessages(c, answered, true);
  for (const { kind, message } of marks.filter((mark) => mark.message >= 0).reverse()) {
    drawLook(c, [message], colours[MARK_LOOKS[kind].line], messages.request[message] >= 0, 2.8, true);
  }
  const points = marks.map(markPoint);
  const arrows = [...markedMessages, ...answered].map(lineOf).filter(Boolean);
  const heads = arrows.map((line) => line.slice(2));
  const keepClear = { rings: points.filter(Boolean), arrows: arrows.flatMap(pointsAlong), heads };
  for (const [px, py] of keepClear.arrows) reserve(c, [px - 3, py - 3, px + 3, py + 3], RANK.plain);
  marks.forEach((mark, nth) => points[nth] && drawMark(c, mark, points[nth], keepClear));
}

/** Returns points along a line, about 12 px apart unless the line is very long. */
function pointsAlong([x0, y0, x1, y1]) {
  const parts = clamp(Math.round(Math.hypot(x1 - x0, y1 - y0) / 12), 1, 40);
  return Array.from({ length: parts + 1 }, (_, i) => [x0 + ((x1 - x0) * i) / parts, y0 + ((y1 - y0) * i) / parts]);
}

/** Draws a mark's ring and callout. An off-screen mark gets a callout at the edge, while the verdict is in view. */
function drawMark(c, mark, [px, py], keepClear) {
  const look = MARK_LOOKS[mark.kind];
  const isChosen = mark.links.includes(shownStop());
  const towards = px < gutter ? "◂" : px > width ? "▸" : py < AXIS ? "▴" : py > height ? "▾" : "";
  if (towards && (mark.kind === "hint" || !isInView(data.verdict_at))) return;
  if (!towards) {
    fillDot(c, colours.page, px, py, isChosen ? 7 : 5.5);
    stroke(c, colours[look.line], 2.5);
    reserve(c, [px - 6, py - 6, px + 6, py + 6], RANK.strong);
  }
  setText(c, colours[isChosen ? "page" : look.text], 11.5, 650, "center");
  const whose = towards && `${towards} ${mark.message < 0 ? `${hostName(mark.host)} ` : ""}`;
  const text = clipped(c, whose + markText(mark), Math.min(width - gutter - 24, 330));
  labelAt(c, text, calloutSpots(px, clamp(py, AXIS, height), textWidth(c, text) / 2 + PLATE[0], keepClear), {
    rank: RANK.callout,
    plate: { fill: colours[isChosen ? look.line : look.fill], edge: colours[look.line] },
    pointer: towards ? null : [px, py],
    subject: mark,
  });
}

/** Returns possible centres for a callout, the best first: nearest its own ring, and over no ring, arrow or bar. */
function calloutSpots(px, py, half, { rings, arrows, heads }) {
  const spots = [];
  for (const shift of [-half - 10, half + 10, 0, -half - 50, half + 50, -half - 110, -3 * half]) {
    const middle = clamp(px + shift, gutter + half + 2, width - half - 2);
    for (let y = AXIS + 11; y < height - 10; y += 5) {
      const apart = (to) =>
        Math.hypot(Math.max(0, Math.abs(middle - to[0]) - half), Math.max(0, Math.abs(y - to[1]) - 9));
      const away = apart([px, py]);
      const misleads = rings.some((ring) => apart(ring) < Math.max(7, away - 1));
      const hidden = arrows.filter((dot) => apart(dot) < 3).length + 3 * heads.filter((tip) => apart(tip) < 9).length;
      spots.push([middle, y, away + hidden * 20 + (misleads ? 120 : 0) + (isOverBar(y, 9) ? 30 : 0)]);
    }
  }
  return spots.sort((a, b) => a[2] - b[2]);
}
