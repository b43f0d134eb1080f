// All events in one sequence: for stepping through them, for the list at the cursor, and for searching.

const [SENT, ARRIVAL, LOSS, ROLE_BEGINS, NOTE, CALLED, RETURNED, BAND_BEGINS, BAND_ENDS, INTERVAL_BEGINS, INTERVAL_ENDS]
  = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10];

const events = (() => {
  const all = [];
  const add = (time, number, type, row, host) => all.push({ at: time, order: number, type, row, host });
  for (let i = 0; i < messages.count; i++) {
    if (messages.state[i] === ARRIVED) add(messages.end[i], messages.endOrder[i], ARRIVAL, i, messages.to[i]);
    if (messages.state[i] === LOST) add(messages.end[i], messages.endOrder[i], LOSS, i, messages.from[i]);
  }
  for (const [i, took, later] of data.messages.again) {
    add(messages.sent[i] + took, messages.order[i] + later, ARRIVAL, i, messages.to[i]);
  }
  for (let i = 0; i < notes.count; i++) add(notes.at[i], notes.order[i], NOTE, i, notes.host[i]);
  for (let i = 0; i < intervals.count; i++) {
    add(intervals.start[i], intervals.order[i], INTERVAL_BEGINS, i, intervals.host[i]);
    add(intervals.end[i], intervals.endOrder[i], INTERVAL_ENDS, i, intervals.host[i]);
  }
  for (let i = 0; i < calls.count; i++) {
    add(calls.start[i], calls.order[i], CALLED, i, calls.host[i]);
    if (calls.end[i] === Infinity || isServer(calls.host[i])) continue;
    add(calls.end[i], calls.endOrder[i], RETURNED, i, calls.host[i]);
  }
  bands.forEach((band, i) => {
    add(band.start, band.order, BAND_BEGINS, i, band.host);
    if (band.end_order > band.order) add(band.end, band.end_order, BAND_ENDS, i, band.host);
  });
  roles.forEach((all, server) => {
    for (let i = 1; i < all.start.length; i++) {
      if (all.text[i] && all.role[i] !== "-") add(all.start[i], all.order[i], ROLE_BEGINS, i, server);
    }
  });
  // Sendings come last. A vote request also makes its sender a candidate, and that must be listed before the request.
  for (let i = 0; i < messages.count; i++) add(messages.sent[i], messages.order[i], SENT, i, messages.from[i]);
  all.sort((a, b) => a.at - b.at || a.order - b.order);
  const column = (name, kind) => kind.from(all.map((event) => event[name]));
  return {
    count: all.length,
    at: column("at", Float64Array),
    order: column("order", Float64Array),
    type: column("type", Uint8Array),
    row: column("row", Int32Array),
    host: column("host", Int32Array),
  };
})();

function thingOf(event) {
  const row = events.row[event];
  const host = events.host[event];
  switch (events.type[event]) {
    case NOTE: return { type: "note", row, host };
    case INTERVAL_BEGINS: case INTERVAL_ENDS: return { type: "interval", row, host };
    case CALLED: case RETURNED: return { type: "call", row, host };
    case BAND_BEGINS: case BAND_ENDS: return { type: "band", row, host };
    case ROLE_BEGINS: return { type: "role", row, host };
    default: return { type: "message", row, host };
  }
}

function eventShown(event) {
  const host = events.host[event];
  if (markedEvents.has(event)) return !hiddenHosts.has(host);
  switch (events.type[event]) {
    case SENT: case ARRIVAL: case LOSS: return messageShown(events.row[event]);
    case NOTE: return noteShown(events.row[event]) && !hiddenHosts.has(host);
    case INTERVAL_BEGINS: case INTERVAL_ENDS: return shown.annotate && !hiddenHosts.has(host);
    case CALLED: case RETURNED: return !hiddenHosts.has(host) && (shown.call || !isServer(host));
    default: return !hiddenHosts.has(host);
  }
}

/** Whether an event concerns `host`. Events of the whole network concern every host. */
const concerns = (event, host) => host < 0 || events.host[event] === host || events.host[event] < 0;

function eventText(event) {
  const row = events.row[event];
  switch (events.type[event]) {
    case SENT: return `→ ${shortName(messages.to[row])}  ${labelOf(row)}`;
    case ARRIVAL: return `← ${shortName(messages.from[row])}  ${labelOf(row)}${messages.unread.has(row) ? ": unread" : ""}`;
    case LOSS: return `✗ ${shortName(messages.to[row])}  ${labelOf(row)}: ${texts[messages.lost[row]]}`;
    case ROLE_BEGINS: return roles[events.host[event]].text[row];
    case NOTE: return `${SIGNS[NOTE_KINDS[notes.kind[row]]][0]} ${texts[notes.text[row]]}`;
    case INTERVAL_BEGINS: return `¶ begins ${intervalText(row)}`;
    case INTERVAL_ENDS: return `¶ ends, after ${intervalLength(row)}, ${intervalText(row)}`;
    case CALLED: return isServer(calls.host[row]) ? `▸ ${callText(row)}` : `▸ ${texts[calls.text[row]]}`;
    case RETURNED: return `◂ ${callText(row)}`;
    case BAND_BEGINS: return `begins: ${bandText(bands[row])}`;
    default: return `ends: ${bandText(bands[row])}`;
  }
}

/** Moves to the next (`by` 1) or the previous (-1) event that is shown, in the selected lane if there is one. */
function step(by) {
  let event = state.event;
  if (event < 0) event = by > 0 ? lowerBound(events.at, state.cursor) : lastUpTo(events.at, state.cursor);
  else event += by;
  while (event >= 0 && event < events.count && !(eventShown(event) && concerns(event, state.lane))) event += by;
  if (event >= 0 && event < events.count) goTo(event);
}

function goTo(event) {
  const thing = thingOf(event);
  state.event = event;
  state.cursor = events.at[event];
  state.kept = thing;
  state.hovered = state.field = null;
  const span = { message: [messages.sent, messages.end], interval: [intervals.start, intervals.end] }[thing.type];
  const length = span ? span[1][thing.row] - span[0][thing.row] : 0;
  goToLanes(events.host[event]);
  reveal(state.cursor, null, length);
  showPanel();
  requestAnimationFrame(() => requestAnimationFrame(() => state.event === event && showKept())); // after it is drawn
}

/** Goes to the call of the operation that is blamed, if there is one. */
function showCulprit() {
  if (culprit === null) return;
  goTo(events.type.findIndex((type, event) => type === CALLED && events.row[event] === culprit));
}

/** Moves the cursor to a time, and deselects the event. */
function moveCursor(time) {
  state.cursor = clamp(time, 0, END);
  state.event = -1;
  showPanel();
  draw();
}
