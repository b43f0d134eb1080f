// The side panel: the state of all servers at the cursor, the events around it, and the lines that servers printed.

const AROUND = 60; // events before the cursor, and as many after it
const PRINTED = 200; // lines

function cell(text, className = "") {
  return node("td", text, className);
}

const numbers = (servers) => servers.map(shortName).join(" ");

function standing(host) {
  const { to, from } = cutOff(host, state.cursor);
  const both = new Set([...to].filter((other) => from.has(other)));
  const parts = [];
  if (isPaused(host, state.cursor)) parts.push("paused");
  if (both.size && both.size === SERVERS - 1) parts.push("disconnected from all others");
  else {
    const others = [...both].filter((other) => !isDisconnected(other, state.cursor)); // those have their own note
    if (others.length) parts.push(`disconnected from ${numbers(others)}`);
  }
  const oneWay = [...to].filter((other) => !both.has(other));
  if (oneWay.length) parts.push(`cannot reach ${numbers(oneWay)}`);
  const unheard = [...from].filter((other) => !both.has(other));
  if (unheard.length) parts.push(`does not hear ${numbers(unheard)}`);
  return parts.join("; ");
}

function lastEntryCell(host) {
  const log = logAt(host, state.cursor);
  if (!log) return cell("");
  const index = log.terms.length - 1;
  return cell(log.terms[index] ? `${index} (t${log.terms[index]})` : index);
}

function stateRows(host) {
  const role = roleAt(host, state.cursor);
  const row = node("tr");
  row.dataset.host = hosts[host];
  const letter = role ? role.role : "";
  const chip = node("span", role ? letter || "up" : "?", `chip chip-${letter === "-" ? "down" : letter}`);
  chip.title = role ? ROLES[letter].word : "has not started";
  row.append(cell(hosts[host]), around("td", chip), cell(role?.term ?? ""), lastEntryCell(host));
  if (data.is_observed) row.append(cell(commitAt(host, state.cursor) ?? ""));
  row.append(cell(appliedAt(host, state.cursor) ?? ""));
  const rows = [row];
  const trouble = standing(host);
  if (trouble) {
    const text = cell(`⚠ ${trouble}`, "status");
    text.colSpan = row.cells.length;
    rows.push(around("tr", text));
  }
  for (const tr of rows) {
    tr.classList.toggle("chosen", host === state.lane);
    tr.addEventListener("click", () => choose(state.lane === host ? -1 : host));
  }
  return rows;
}

const timedItem = (time, host, text) =>
  around("li", node("time", seconds(time, 1000)), node("b", shortName(host)), node("span", text));

function eventItem(event) {
  const host = events.host[event];
  const text = eventText(event);
  const item = timedItem(events.at[event], host, text);
  item.title = `${hostName(host)} at ${at(events.at[event])}: ${text}`;
  item.className = marks.find((mark) => mark.event === event)?.kind ?? "";
  item.classList.toggle("here", event === state.event);
  item.addEventListener("click", () => goTo(event));
  return item;
}

/** Builds the list of events around the cursor: the selected event, and the lane's events that pass the filters. */
function eventItems() {
  const middle = state.event >= 0 ? state.event : lowerBound(events.at, state.cursor);
  const wanted = (event) => event === state.event || (eventShown(event) && concerns(event, state.lane));
  const before = [];
  for (let event = middle - 1; event >= 0 && before.length < AROUND; event--) if (wanted(event)) before.push(event);
  const after = [];
  for (let event = middle; event < events.count && after.length < AROUND; event++) if (wanted(event)) after.push(event);
  const items = before.reverse().map(eventItem);
  if (state.event < 0) items.push(node("li", "", "now"));
  items.push(...after.map(eventItem));
  return before.length + after.length ? items : [node("li", "nothing", "none")];
}

/** All lines that servers printed or annotated, in order: [time, thing]. */
const printed = [...notes.kind.keys()].filter((note) => ["print", "annotate"].includes(NOTE_KINDS[notes.kind[note]]))
  .map((row) => [notes.at[row], { type: "note", row, host: notes.host[row] }])
  .concat(intervals.host.map((host, row) => [intervals.start[row], { type: "interval", row, host }]))
  .sort(([a], [b]) => a - b);
const printedTimes = Float64Array.from(printed, ([time]) => time);

function printedText({ type, row }) {
  if (type === "interval") {
    return `[${texts[intervals.topic[row]]}] ${texts[intervals.text[row]]} (${intervalLength(row)})`;
  }
  const tag = NOTE_KINDS[notes.kind[row]] === "annotate" && notes.topic[row] ? `[${texts[notes.topic[row]]}] ` : "";
  return tag + texts[notes.text[row]];
}

function printedItems() {
  const rows = [];
  for (let nth = lastUpTo(printedTimes, state.cursor); nth >= 0 && rows.length < PRINTED; nth--) {
    if (state.lane < 0 || printed[nth][1].host === state.lane) rows.push(printed[nth]);
  }
  if (!rows.length) return [node("li", "nothing up to here", "none")];
  return rows.reverse().map(([time, thing]) => {
    const item = timedItem(time, thing.host, printedText(thing));
    item.addEventListener("click", () => {
      state.kept = thing;
      moveCursor(time);
      goToLanes(thing.host);
      reveal(state.cursor);
    });
    return item;
  });
}

const showPanel = oncePerFrame(() => {
  fillPanel();
  fillLogs();
  fillFields();
  fillCode();
  pressStop();
});

function fillPanel() {
  if (element("panel").offsetParent === null) return;
  element("cursor-time").textContent = `${seconds(state.cursor)} s`;
  document.querySelector("#states tbody").replaceChildren(...servers.flatMap(stateRows));
  const faults = runBands.filter((band) => holds(band, state.cursor));
  element("network").textContent = faults.map((band) => `⚠ ${bandText(band)}`).join("\n");
  const of = state.lane >= 0 ? `of ${hostName(state.lane)}` : "around the cursor";
  element("events-of").textContent = of;
  element("printed-of").textContent = `${state.lane >= 0 ? `by ${hostName(state.lane)}, ` : ""}up to the cursor`;
  const list = element("events");
  list.replaceChildren(...eventItems());
  const here = list.querySelector(".here, .now");
  if (here) list.scrollTop = here.offsetTop - list.offsetTop - list.clientHeight / 2 + here.clientHeight / 2;
  element("printed-section").hidden = !printed.length;
  const lines = element("printed");
  lines.replaceChildren(...printedItems());
  lines.scrollTop = lines.scrollHeight;
}

/** Selects a host's lane, or none for -1. */
function choose(host) {
  goToLanes(host);
  state.lane = host;
  state.event = -1;
  showPanel();
  draw();
}
