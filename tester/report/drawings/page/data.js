// Unpacks the run's data, which page_data.py has made, into columns. This script and those after it are the
// body of `showRun(data)`.

stopListening();
const { texts, hosts } = data;
const END = Math.max(data.end, 1);
const SERVERS = data.servers;
const isServer = (host) => host >= 0 && host < SERVERS;
const servers = [...hosts.keys()].filter(isServer);

function hostName(host) {
  if (host < 0) return "the run";
  return data.titles[host];
}
const shortName = (host) => (host < 0 ? "" : hosts[host]);

/** Decodes a delta-encoded column into its running sums. */
function summed(differences) {
  const all = new Float64Array(differences.length);
  let sum = 0;
  for (let i = 0; i < differences.length; i++) all[i] = sum += differences[i];
  return all;
}

/** Returns the journal's numbers of the events that start and end each row of a table. */
function ordersOf(table) {
  const order = summed(table.order);
  return { order, endOrder: order.map((begun, i) => begun + table.end_order[i]) };
}

/** Decodes a table whose rows last from `start` to `end`. The end is Infinity for a call that never returned. */
function lasting(table) {
  const start = summed(table.start);
  const end = start.map((time, i) => time + (table.took[i] ?? Infinity));
  return { ...table, ...ordersOf(table), count: start.length, start, end };
}

const [ARRIVED, LOST, UNDERWAY] = [0, 1, 2];
const messages = (() => {
  const m = data.messages;
  const sent = summed(m.sent);
  // When it arrived or was lost, or else the end of the run.
  const end = sent.map((time, i) => (m.took[i] === null ? END : time + m.took[i]));
  const state = Uint8Array.from(m.lost, (lost, i) => (m.took[i] === null ? UNDERWAY : lost ? LOST : ARRIVED));
  const request = Int32Array.from(m.request, (distance, i) => (distance ? i - distance : -1));
  const replies = Map.groupBy(request.keys(), (i) => request[i]); // a request has two if it arrived twice
  const again = new Map();
  const last = end.slice(); // when it arrived for the last time
  for (const [place, took] of m.again) {
    if (!again.has(place)) again.set(place, []);
    again.get(place).push(last[place] = sent[place] + took);
  }
  const unread = new Set(m.unread);
  return { ...m, ...ordersOf(m), count: sent.length, sent, end, last, state, request, replies, again, unread };
})();
const KINDS = data.message_kinds;

const notes = { ...data.notes, count: data.notes.at.length, at: summed(data.notes.at), order: summed(data.notes.order) };
const NOTE_KINDS = data.note_kinds;

const intervals = lasting(data.intervals);
const calls = lasting(data.calls);

const UNENDED = data.is_live ? " …" : " … had not returned";
const callText = (call) =>
  `${texts[calls.text[call]]}${calls.end[call] === Infinity ? UNENDED : ` → ${texts[calls.result[call]]}`}`;

/** Groups a table's row numbers by its host column, in order. */
function byHost(column) {
  const rows = hosts.map(() => []);
  for (let i = 0; i < column.length; i++) if (column[i] >= 0) rows[column[i]].push(i);
  return rows.map((ofHost) => Int32Array.from(ofHost));
}

const picked = (values, rows, kind = Float64Array) => kind.from(rows, (row) => values[row]);

const noteRows = byHost(notes.host);
const noteTimes = noteRows.map((rows) => picked(notes.at, rows));
const callRows = byHost(calls.host);
const callTimes = callRows.map((rows) => picked(calls.start, rows));

/** Splits a table into one table for each host. */
function splitByHost(table) {
  const columnsOf = (rows) => Object.entries(table).map(([name, values]) => [name, picked(values, rows, Array)]);
  return byHost(table.host).map((rows) => Object.fromEntries(columnsOf(rows)));
}

const roles = splitByHost({ ...data.roles, start: summed(data.roles.start), order: summed(data.roles.order) });
for (const all of roles) {
  all.end = all.start.map((_, nth) => all.start[nth + 1] ?? data.end);
  all.text = all.text.map((text) => texts[text]);
}

const progress = splitByHost({ ...data.progress, at: summed(data.progress.at) });
const { colours: termColours, ...logRows } = data.logs;
const logChanges = splitByHost({ ...logRows, at: summed(logRows.at) });

const { bands, order } = data;
for (const band of bands) band.host = band.hosts.length ? band.hosts[0] : -1; // -1: it is about the whole network

/** For each call, its row in the order of operations, or -1 if it has none. */
const orderRow = new Int32Array(calls.count).fill(-1);
if (order) order.call.forEach((call, row) => { orderRow[call] = row; });

/** Returns a server's role and term at a time, or null before it starts. */
function roleAt(host, time) {
  const all = roles[host];
  const at = lastUpTo(all.start, time);
  return at < 0 ? null : { role: all.role[at], term: all.term[at] };
}

const appliedAt = (host, time) => progress[host].applied_index[lastUpTo(progress[host].at, time)] ?? null;
const commitAt = (host, time) => logChanges[host].commit[lastUpTo(logChanges[host].at, time)] ?? null;

/**
 * Returns a server's log as { terms, snapshot }: the term at each index, and the last index that it has dropped.
 * Returns null if the log is unknown. Without a recording, `terms` has all that the server has sent or acknowledged.
 */
function logAt(host, time) {
  const all = logChanges[host];
  const latest = lastUpTo(all.at, time);
  if (!all.log[latest]) return null;
  const snapshot = data.is_observed ? all.log[latest][0] - 1 : 0;
  const terms = new Array(snapshot + 1);
  for (const [first, runs] of all.log.slice(data.is_observed ? latest : 0, latest + 1)) {
    let index = first;
    for (const [term, count] of runs) {
      for (let nth = 0; nth < count; nth++) terms[index++] = term;
    }
  }
  return { terms, snapshot };
}

const holds = (band, time) => band.start <= time && (time < band.end || (band.end >= data.end && time >= band.end));

/** Whether a fault takes its host off the network. A paused host gets its messages later. */
const isolates = (band) => band.blocks === "host" && band.kind !== "paused";

/** Returns the servers that `host` cannot reach at a time, and those that cannot reach it, due to network faults. */
function cutOff(host, time) {
  const active = bands.filter((band) => holds(band, time));
  const to = new Set();
  const from = new Set();
  for (let other = 0; other < SERVERS; other++) {
    if (other === host) continue;
    for (const band of active) {
      const parted = isolates(band) && (band.hosts.includes(host) || band.hosts.includes(other));
      const mine = band.groups.findIndex((group) => group.includes(host));
      const theirs = band.groups.findIndex((group) => group.includes(other));
      const apart = mine >= 0 && theirs >= 0 && mine !== theirs;
      const cut = band.blocks === "link" ? band.hosts.join() : "";
      if (parted || apart || cut === `${host},${other}`) to.add(other);
      if (parted || apart || cut === `${other},${host}`) from.add(other);
    }
  }
  return { to, from };
}

const faultsOf = (host, time) => bands.filter((band) => band.host === host && holds(band, time));
const isPaused = (host, time) => faultsOf(host, time).some((band) => band.kind === "paused");
const isDisconnected = (host, time) => faultsOf(host, time).some(isolates);

function fieldsOf(message) {
  const body = data.bodies[messages.body[message]];
  const [type, names] = data.shapes[body[0]];
  return { type, fields: names.map((name, nth) => [name, String(body[nth + 1])]) };
}
