// Finds the thing under the pointer, and describes it in a tooltip.

/** Returns the thing at a point as { type, row, host }, or null. Callouts win, then notes, intervals, and so on. */
function thingAt(px, py) {
  if (px < gutter || py < AXIS) return null;
  const mark = labelledAt(px, py);
  if (mark) return mark.event < 0 ? null : thingOf(mark.event);
  const lane = laneAt(py);
  const note = lane ? noteAt(lane, px, py) : -1;
  if (note >= 0) return { type: "note", row: note, host: notes.host[note] };
  const interval = lane ? intervalAt(lane, px, py) : -1;
  if (interval >= 0) return { type: "interval", row: interval, host: lane.host };
  const hold = lane ? lockAt(lane, px, py) : -1;
  if (hold >= 0) return { type: "hold", row: hold, host: lane.host };
  const call = lane && lane.host >= 0 ? callAt(lane, px, py) : -1;
  const message = messageAt(px, py);
  if (call >= 0 && (message < 0 || !isServer(lane.host))) return { type: "call", row: call, host: lane.host };
  if (message >= 0) return { type: "message", row: message, host: messages.from[message] };
  if (!lane) return null;
  const band = bandAt(lane, px, py);
  if (band >= 0) return { type: "band", row: band, host: lane.host };
  if (isServer(lane.host) && py < laneTop(lane) + 3 + ROLE) {
    const role = lastUpTo(roles[lane.host].start, timeAt(px));
    if (role >= 0) return { type: "role", row: role, host: lane.host };
  }
  return null;
}

/** Returns the index of the time in `ats` (ascending) nearest to `px` that `wanted` accepts, or -1 if none is near. */
function nearest(ats, px, wanted) {
  const middle = lowerBound(ats, timeAt(px));
  let best = -1;
  let distance = 6; // px
  const least = timeAt(px - 6);
  const greatest = timeAt(px + 6);
  for (let nth = middle - 1; nth >= 0 && ats[nth] >= least && best < 0; nth--) {
    if (wanted(nth)) [best, distance] = [nth, px - x(ats[nth])];
  }
  for (let nth = middle; nth < ats.length && ats[nth] <= greatest; nth++) {
    if (!wanted(nth)) continue;
    if (x(ats[nth]) - px < distance) best = nth;
    break;
  }
  return best;
}

function noteAt(lane, px, py) {
  const rows = lane.host < 0 ? runNotes : noteRows[lane.host];
  if (!rows.length || Math.abs(py - (noteY(rows[0]) ?? -99)) > 8) return -1;
  const ats = lane.host < 0 ? picked(notes.at, rows) : noteTimes[lane.host];
  const nth = nearest(ats, px, (i) => noteShown(rows[i]));
  return nth < 0 ? -1 : rows[nth];
}

function callAt(lane, px, py) {
  const rows = callRows[lane.host];
  const ats = callTimes[lane.host];
  if (isServer(lane.host)) {
    if (!shown.call || Math.abs(py - marksY(lane)) > 8) return -1;
    const nth = nearest(ats, px, () => true);
    return nth < 0 ? -1 : rows[nth];
  }
  for (let nth = lastUpTo(ats, timeAt(px + 3)); nth >= 0 && nth > lastUpTo(ats, timeAt(px + 3)) - 3; nth--) {
    if (x(shownEnd(rows[nth])) >= px - 3) return rows[nth];
  }
  return -1;
}

/** Returns the fault at a point, or -1. In a host's lane, a fault of that host wins over one of the network. */
function bandAt(lane, px, py) {
  const slack = (view.to - view.from) * 0.002;
  const time = timeAt(px);
  const inStrip = !isServer(lane.host) || py > laneTop(lane) + lane.height - FAULTS - 3;
  const row = Math.floor((py - laneTop(lane) - 3) / BAND);
  let best = -1;
  bands.forEach((band, number) => {
    if (time < band.start - slack || time > band.end + slack) return;
    const parted = best < 0 && band.groups.some((group) => group.includes(lane.host));
    if (lane.host < 0 ? row === bandRow.get(band) : inStrip && (band.host === lane.host || parted)) best = number;
  });
  return best;
}

// -------------------------------------------------------------- descriptions

const at = (time) => `${seconds(time)} s`;

function fate(message) {
  const took = messages.end[message] - messages.sent[message];
  if (messages.state[message] === LOST) {
    return [["lost", `✗ ${texts[messages.lost[message]]}${took ? `, after ${lengthText(took)}` : ""}`, "bad"]];
  }
  if (messages.state[message] === UNDERWAY) return [["arrived", "not before the end of the run"]];
  const rows = [["arrived", `${at(messages.end[message])}, after ${lengthText(took)}`]];
  if (messages.unread.has(message)) rows.push(["unread", "its call had already timed out"]);
  for (const time of messages.again.get(message) || []) rows.push(["and again", at(time)]);
  return rows;
}

const routeOf = (message) => `${shortName(messages.from[message])} → ${shortName(messages.to[message])}`;

function messageParts(message) {
  const { type, fields } = fieldsOf(message);
  const parts = [
    node("strong", `${routeOf(message)}  ${labelOf(message)}`),
    list([
      ["method", `${texts[messages.method[message]]}${messages.request[message] >= 0 ? ", reply" : ""}`],
      ["sent", at(messages.sent[message])],
      ...fate(message),
      ["type", `${type || "not decodable"}, ${messages.size[message]} bytes`],
      ...fields,
    ]),
  ];
  const isReply = messages.request[message] >= 0;
  const others = isReply ? [messages.request[message]] : messages.replies.get(message) || [];
  for (const other of others) {
    parts.push(node("h3", `${isReply ? "its request" : "its reply"}: ${labelOf(other)}`));
    parts.push(list([["sent", at(messages.sent[other])], ...fate(other), ...fieldsOf(other).fields]));
  }
  if (!others.length && messages.state[message] === ARRIVED) parts.push(node("h3", "no reply was sent"));
  return parts;
}

function noteParts(note) {
  const kind = NOTE_KINDS[notes.kind[note]];
  const topic = texts[notes.topic[note]];
  const topicName = { annotate: "tag", print: "thread", report: "kind" }[kind];
  return [
    node("strong", `${SIGNS[kind][0]} ${texts[notes.text[note]]}`, kind === "report" ? "bad" : ""),
    list([
      ["on", hostName(notes.host[note])],
      ["what", kind],
      ...(topic && topicName ? [[topicName, topic]] : []),
      ["at", at(notes.at[note])],
    ]),
  ];
}

function intervalParts(interval) {
  const by = ENDED_BY[intervals.by[interval]];
  return [
    node("strong", `¶ ${texts[intervals.text[interval]]}`),
    list([
      ["on", hostName(intervals.host[interval])],
      ["tag", texts[intervals.topic[interval]]],
      ["lasted", `${intervalLength(interval)}${by ? `, to ${by}` : ""}`],
      ["from", at(intervals.start[interval])],
      ["to", at(intervals.end[interval])],
    ]),
  ];
}

function holdParts(hold) {
  const [start, end] = [locks.start[hold], locks.end[hold]];
  const rows = [["from", at(start)], ["to", `${end >= END ? "the end of the run" : at(end)}, ${lengthText(end - start)}`]];
  const shared = locks.shared[hold];
  if (shared) rows.push(["✗ another too", `from ${at(shared[0])} to ${at(shared[1])}`, "bad"]);
  return [node("strong", `${hostName(locks.host[hold])} ${lockText(hold)}`), list(rows)];
}

function callParts(call) {
  const row = orderRow[call];
  const end = calls.end[call];
  const rows = [
    [isServer(calls.host[call]) ? "the test calls" : "client", hostName(calls.host[call])],
    ["called", at(calls.start[call])],
    ["returned", end === Infinity ? "never" : `${at(end)}, after ${lengthText(end - calls.start[call])}`],
  ];
  const parts = [node("strong", callText(call)), list(rows)];
  if (call === culprit) parts.push(node("p", "✗ the culprit: see the top of the page", "bad"));
  if (row < 0) return parts;
  const several = order.partitions.length > 1 ? ` of ${order.partitions[order.partition[row]]}` : "";
  const more = order.place[row]
    ? [
      ["in the order", `${order.place[row]} of ${order.of[row]}${several}`],
      ["takes effect", `about ${at(effectAt.get(row))}`],
      ["state after", order.state[row]],
    ]
    : [["in the order", end === Infinity && !order.is_illegal ? "nowhere: it may not have taken effect"
      : `nowhere: the longest possible order has ${order.of[row]} operations${several}`]];
  parts[1].append(...list(more).childNodes);
  return parts;
}

function bandParts(band, host) {
  const { start, end, groups } = bands[band];
  const last = end >= data.end ? "the end of the run" : at(end);
  const rows = [["from", at(start)], ["to", `${last}, ${lengthText(end - start)}`]];
  const group = groups.find((side) => side.includes(host));
  if (group) rows.unshift([hostName(host), groupWords(host, group)]);
  const whose = bands[band].host >= 0 ? `${hostName(bands[band].host)}: ` : "";
  return [node("strong", whose + bandText(bands[band])), list(rows)];
}

function roleParts(row, host) {
  const all = roles[host];
  const isCut = data.begin > 0 && all.start[row] === data.begin; // the earlier events are left out
  const rows = [
    ["from", `${at(all.start[row])}${isCut ? " or earlier" : ""}`],
    ["to", `${at(all.end[row])}, ${lengthText(all.end[row] - all.start[row])}`],
  ];
  if (all.text[row] && all.role[row] !== "-") {
    rows.push(["source", data.is_observed ? "its own fields" : "its messages, not its fields"]);
  }
  return [node("strong", `${hostName(host)}: ${all.text[row] || "up"}`), list(rows)];
}

const PARTS = {
  message: messageParts, note: noteParts, interval: intervalParts, hold: holdParts, call: callParts, band: bandParts,
  role: roleParts,
};
const describe = ({ type, row, host }, px, py) => showTip(`${type} ${row} ${host}`, () => PARTS[type](row, host), px, py);

/** Shows the tooltip of the selected thing, beside it. */
const showKept = () => (state.kept ? describe(state.kept, ...pointOf(state.kept)) : hideTip());

function pointOf({ type, row, host }) {
  const lane = laneOf[host];
  if (type === "message") {
    const line = lineOf(row);
    return line ? [Math.max(line[0], line[2]), (line[1] + line[3]) / 2] : [x(messages.sent[row]), AXIS];
  }
  if (type === "call" && lane && isServer(host)) return [x(calls.start[row]), marksY(lane)];
  if (type === "call") return [x(calls.start[row]), lane ? laneTop(lane) + lane.height / 2 : AXIS];
  if (type === "hold") return [x(locks.start[row]), lane ? locksTop(lane) : AXIS];
  if (type === "interval") return [x(intervals.start[row]), intervalY(row) ?? AXIS];
  if (type === "note") return [x(notes.at[row]), noteY(row) ?? AXIS];
  return [x(state.cursor), AXIS + 10];
}
