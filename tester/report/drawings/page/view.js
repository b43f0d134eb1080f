// Applies the filters to messages and notes, and lays out the lanes.

const ROLE = 20; // px, a server's role
const MARKS = 16; // px, a server's notes below it
const FAULTS = 13; // px, a server's network faults, at the bottom of its lane if it has any
const SERVER_LEAST = 36;
const ASIDE_LEAST = 29; // px, a server that has no part in the cause
const TWO_ROWS = 38; // px, a lane with room for a text below the role
const SERVER_MOST = 130;
const CLERK = 26;
const BAR = 20;
const BAND = 17; // px, a fault of the whole network

// -------------------------------------------------------------- filters

const NOTE_FILTER = { save: "save", saved: "save", apply: "apply", print: "print", annotate: "annotate" };
const noteShown = (note) => shown[NOTE_FILTER[NOTE_KINDS[notes.kind[note]]]] ?? true;

function messageShown(message) {
  return shown[KINDS[messages.kind[message]]] && (shown.reply || messages.request[message] < 0)
    && (shown.lost || messages.state[message] !== LOST)
    && !hiddenHosts.has(messages.from[message]) && !hiddenHosts.has(messages.to[message]);
}

/** The messages that pass the filters, in order. `filterMessages` updates them. */
let passing = new Int32Array(0);
let latestEnd = new Float64Array(0); // the running maximum of their last arrival times, duplicates included
function filterMessages() {
  const rows = [];
  for (let i = 0; i < messages.count; i++) if (messageShown(i)) rows.push(i);
  passing = Int32Array.from(rows);
  latestEnd = new Float64Array(passing.length);
  let latest = 0;
  passing.forEach((message, nth) => { latestEnd[nth] = latest = Math.max(latest, messages.last[message]); });
}

// -------------------------------------------------------------- lanes

const runBands = bands.filter((band) => band.host < 0);
const hostBands = hosts.map((_, host) => bands.filter((band) => band.host === host));
const runNotes = Int32Array.from([...notes.host.keys()].filter((note) => notes.host[note] < 0));

/** Maps each fault of the whole network to its row. Overlapping faults get separate rows. */
const bandRow = new Map();
const rowEnds = [];
for (const band of runBands) {
  let row = rowEnds.findIndex((end) => end <= band.start);
  if (row < 0) row = rowEnds.length;
  rowEnds[row] = band.end;
  bandRow.set(band, row);
}

let laneOf = []; // host -> its lane; each lane has a `host`, -1 for the network
let groupBands = []; // above the lanes of each group of servers
const hasLog = data.logs.log.some(Boolean);

let wantedHosts = [];
let scrolledForHeight = null;

/** Scrolls to the lanes of `wanted`, and does so again whenever the chart's height changes. The first one wins. */
function keepInView(...wanted) {
  wantedHosts = wanted;
  scrolledForHeight = null;
  draw();
}

/** Takes the reader to the lanes of `wanted`, even to hidden ones. */
function goToLanes(...wanted) {
  for (const host of wanted) showLane(host);
  keepInView(...wanted);
}

function scrollToWantedLanes() {
  if (!chart.clientHeight || scrolledForHeight === height) return;
  scrolledForHeight = height;
  for (const host of [...wantedHosts].reverse()) if (laneOf[host]) scrollToLane(laneOf[host]);
}

function layOut() {
  height -= calloutRoom();
  lanes = [];
  laneOf = hosts.map(() => null);
  const rows = rowEnds.length + (runNotes.length ? 1 : 0);
  const networkHeight = rows ? rows * BAND + 6 : 0;
  const withLane = [...hosts.keys()].filter((host) => !hiddenHosts.has(host));
  const [servers, clerks] = [withLane.filter(isServer), withLane.filter((host) => !isServer(host))];
  const ofBars = withLane.reduce((sum, host) => sum + intervalRoom(host) + lockRoom(host), 0);
  const room = height - AXIS - networkHeight - clerks.length * CLERK - ofBars
    - new Set(servers.map(groupOf).filter(Boolean)).size * GROUP_BAND;
  // If the lanes do not fit, the verdict's clerks come first, so that they are in view together with the servers.
  if (room < servers.length * SERVER_LEAST) clerks.sort((a, b) => guiltyHosts.includes(b) - guiltyHosts.includes(a));
  const laneHeight = clamp(Math.floor(room / Math.max(1, servers.length)), SERVER_LEAST, SERVER_MOST);
  const aside = servers.filter((host) => marks.length && !markedHosts.has(host) && !intervalRoom(host));
  const spare = room - (servers.length - aside.length) * laneHeight;
  const eachAside = clamp(Math.floor(spare / aside.length), ASIDE_LEAST, laneHeight);
  let top = 0;
  const add = (host, high) => {
    const lane = { host, number: lanes.length, top, height: high };
    lanes.push(lane);
    if (host >= 0) laneOf[host] = lane;
    top += high;
  };
  if (networkHeight) add(-1, networkHeight);
  groupBands = [];
  for (const host of servers) {
    const group = groupOf(host);
    if (group && !groupBands.some((band) => band.group === group)) {
      groupBands.push({ group, top });
      top += GROUP_BAND;
    }
    add(host, aside.includes(host) ? eachAside : laneHeight + intervalRoom(host));
  }
  for (const host of clerks) add(host, CLERK + intervalRoom(host) + lockRoom(host));
  if (marks.length) height = Math.min(height, AXIS + top); // the callouts follow the last lane
  scrollToWantedLanes();
}

/** Returns the y at which a message between `host` and `other` meets the bar of `host`, or null if that is hidden. */
function edge(host, other) {
  const lane = laneOf[host];
  if (!lane) return null;
  const below = laneOf[other] && laneOf[other].top > lane.top;
  const top = laneTop(lane) + (isServer(host) ? 3 : (CLERK - BAR) / 2);
  return below ? top + (isServer(host) ? ROLE : BAR) : top;
}
