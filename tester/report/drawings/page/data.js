// Unpacks the run's data, which page_data.py has made, into typed arrays. This script and those after it are the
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

const messages = (() => {
  const m = data.messages;
  const count = m.sent.length;
  const sent = summed(m.sent);
  const end = new Float64Array(count); // when it arrived or was lost; the run's end if neither happened
  const state = new Uint8Array(count); // ARRIVED, LOST, UNDERWAY
  const request = new Int32Array(count).fill(-1);
  const replies = new Map(); // request -> its replies: two, if it arrived twice
  for (let i = 0; i < count; i++) {
    end[i] = m.took[i] === null ? END : sent[i] + m.took[i];
    state[i] = m.took[i] === null ? 2 : m.lost[i] ? 1 : 0;
    if (m.request[i]) {
      request[i] = i - m.request[i];
      if (!replies.has(request[i])) replies.set(request[i], []);
      replies.get(request[i]).push(i);
    }
  }
  const again = new Map();
  const last = end.slice(); // when it arrived for the last time
  for (const [place, took] of m.again) {
    if (!again.has(place)) again.set(place, []);
    again.get(place).push(last[place] = sent[place] + took);
  }
  return { ...m, ...ordersOf(m), count, sent, end, last, state, request, replies, again, unread: new Set(m.unread) };
})();
const [ARRIVED, LOST, UNDERWAY] = [0, 1, 2];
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

const roles = (() => {
  const starts = summed(data.roles.start);
  const orders = summed(data.roles.order);
  return byHost(data.roles.host).map((rows) => ({
    start: picked(starts, rows),
    order: picked(orders, rows),
    end: Float64Array.from(rows, (_, nth) => starts[rows[nth + 1]] ?? data.end),
    role: Array.from(rows, (row) => data.roles.role[row]),
    term: Array.from(rows, (row) => data.roles.term[row]),
    text: Array.from(rows, (row) => texts[data.roles.text[row]]),
  }));
})();

const progress = (() => {
  const at = summed(data.progress.at);
  return byHost(data.progress.host).map((rows) => ({
    at: picked(at, rows),
    applied: picked(data.progress.applied_index, rows),
  }));
})();

const logChanges = (() => {
  const at = summed(data.logs.at);
  return byHost(data.logs.host).map((rows) => ({
    at: picked(at, rows),
    log: picked(data.logs.log, rows, Array),
    commit: picked(data.logs.commit, rows, Array),
  }));
})();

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

const appliedAt = (host, time) => progress[host].applied[lastUpTo(progress[host].at, time)] ?? null;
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
