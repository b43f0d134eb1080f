// Search, and the filters that choose what is shown.

const FILTERS = [
  ["vote", "votes", "vote"], ["append", "appends", "append"], ["heartbeat", "heartbeats", "heartbeat"],
  ["snapshot", "snapshots", "snapshot"], ["client", "clients'", "client"], ["other", "others", "other"],
  ["reply", "replies", "soft"], ["lost", "✗ lost", ""],
  ["apply", "● applies", ""], ["save", "▾ saves", ""], ["print", "» prints", ""], ["annotate", "¶ notes", ""],
  ["call", "▸ calls", ""],
];
const FILTER_TITLES = {
  vote: "RequestVote", append: "AppendEntries with entries", heartbeat: "AppendEntries without entries (key h)",
  snapshot: "InstallSnapshot", client: "messages between clients and servers", other: "other messages",
  reply: "replies, dashed", lost: "messages that were lost", apply: "entries that servers apply",
  save: "saves to disk", print: "lines that servers print",
  annotate: "annotations: instants and intervals", call: "the test's calls on servers",
};

/** Whether the run has anything that the filter applies to. If not, the filter gets no button. */
function isInRun(filter) {
  const kind = KINDS.indexOf(filter);
  if (kind >= 0) return messages.kind.includes(kind);
  if (filter === "lost") return messages.state.includes(LOST);
  if (filter === "reply") return messages.request.some((request) => request >= 0);
  if (filter === "call") return callRows.some((rows, host) => isServer(host) && rows.length);
  if (filter === "annotate" && intervals.count) return true;
  return NOTE_KINDS.some((name, number) => NOTE_FILTER[name] === filter && notes.kind.includes(number));
}

function buildFilters() {
  const buttons = [];
  for (const [filter, name, colour] of FILTERS) {
    if (!isInRun(filter)) continue;
    const button = choice("", null, FILTER_TITLES[filter]);
    button.dataset.filter = filter;
    button.setAttribute("aria-pressed", String(shown[filter]));
    if (colour) {
      const sample = node("i", "", filter === "reply" ? "reply" : "");
      sample.style.color = `var(--${colour})`;
      button.append(sample);
    }
    button.append(name);
    buttons.push(button);
  }
  showOnce(element("filters"), buttons);
}

/** Fills `parent` unless it already has that many children, so that a button is not replaced during a click. */
const showOnce = (parent, all) => parent.children.length === all.length || parent.replaceChildren(...all);

function toggle(filter) {
  shown[filter] = !shown[filter];
  const button = document.querySelector(`[data-filter="${filter}"]`);
  if (button) button.setAttribute("aria-pressed", String(shown[filter]));
  filtered();
}

function filtered() {
  filterMessages();
  spaceAxis();
  state.hovered = null;
  hideTip();
  showPanel();
  draw();
}

function buildLaneList() {
  showOnce(element("lane-list"), hosts.map((name, host) => {
    const box = node("input");
    box.type = "checkbox";
    box.checked = !hiddenHosts.has(host);
    box.dataset.host = name;
    return around("label", box, ` ${hostName(host)}`);
  }));
}

/** Shows or hides a lane. A hidden lane is never the selected one, because it has no events to step through. */
function showLane(host, isWanted = true) {
  if (host < 0 || hiddenHosts.has(host) !== isWanted) return;
  hiddenHosts[isWanted ? "delete" : "add"](host);
  element("lane-list").querySelectorAll("input")[host].checked = isWanted;
  if (!isWanted && state.lane === host) state.lane = -1;
  filtered();
}

// -------------------------------------------------------------- search

let hitEvents = []; // the events found, in order
let hit = -1;
let lowerTexts = null;
let lowerBodies = null;

function prepareSearch() {
  if (lowerTexts) return;
  lowerTexts = texts.map((text) => text.toLowerCase());
  lowerBodies = data.bodies.map(([shape, ...values]) => {
    const [type, names] = data.shapes[shape];
    return `${type} ${values.map((value, nth) => `${names[nth]}=${value}`).join(" ")}`.toLowerCase();
  });
}

/** Finds all events whose text, or whose message's fields, contain `text`. */
function find(text) {
  const wanted = text.trim().toLowerCase();
  hitEvents = [];
  hit = -1;
  if (wanted) {
    prepareSearch();
    const inText = Uint8Array.from(lowerTexts, (lower) => lower.includes(wanted));
    const inBody = Uint8Array.from(lowerBodies, (lower) => lower.includes(wanted));
    for (let event = 0; event < events.count; event++) if (isHit(event, wanted, inText, inBody)) hitEvents.push(event);
  }
  showHitCount();
  draw();
}

function isHit(event, wanted, inText, inBody) {
  const row = events.row[event];
  switch (events.type[event]) {
    case SENT: return inText[messages.label[row]] || inText[messages.method[row]] || inBody[messages.body[row]];
    case LOSS: return inText[messages.lost[row]];
    case NOTE: return inText[notes.text[row]] || (notes.topic[row] && inText[notes.topic[row]]);
    case INTERVAL_BEGINS: return inText[intervals.text[row]] || inText[intervals.topic[row]];
    case CALLED: return inText[calls.text[row]] || (calls.end[row] !== Infinity && inText[calls.result[row]]);
    case BAND_BEGINS: case ROLE_BEGINS: return eventText(event).toLowerCase().includes(wanted);
    default: return false;
  }
}

function showHitCount() {
  const field = element("search").value.trim();
  element("hits").textContent = !field ? "" : !hitEvents.length ? "no hit"
    : hit < 0 ? `${hitEvents.length} hit${hitEvents.length > 1 ? "s" : ""}` : `${hit + 1} of ${hitEvents.length}`;
  element("hits").classList.toggle("none", Boolean(field) && !hitEvents.length);
}

/** Goes to the next hit after the cursor (`by` 1), or to the previous one (-1). */
function nextHit(by) {
  if (!hitEvents.length) return;
  if (hit >= 0 && hitEvents[hit] === state.event) hit += by;
  else if (by > 0) hit = hitEvents.findIndex((event) => events.at[event] > state.cursor);
  else hit = hitEvents.findLastIndex((event) => events.at[event] < state.cursor);
  if (hit < 0 && by > 0) hit = 0;
  hit = (hit + hitEvents.length) % hitEvents.length;
  goTo(hitEvents[hit]);
  showHitCount();
}
