// The servers' logs at the cursor, side by side: a row of entries for each, coloured by term.

const MOST_ENTRIES = 12; // in a row
const TERM_COLOURS = ["red", "green", "yellow", "blue", "magenta", "cyan"];

/** Returns each host's log as { terms, snapshot }: the term at each index, and the snapshot's last index. */
function logsAt(time) {
  const logs = hosts.map(() => ({ terms: [0], snapshot: 0 }));
  for (const [at, host, first, terms, snapshot] of data.logs) {
    if (at > time) break;
    const log = logs[host];
    log.terms.length = first;
    for (const term of terms) log.terms.push(term);
    log.snapshot = snapshot;
  }
  return logs;
}

/** Chooses the indices to show. Long logs show only those near each log's end, commit index and first difference. */
function indicesOf(rows) {
  const longest = Math.max(1, ...rows.map(({ terms }) => terms.length - 1));
  const reference = rows.find(({ terms }) => terms.length - 1 === longest)?.terms ?? [];
  const marks = rows.flatMap(({ terms, commit }) => [
    terms.length - 1, commit, terms.findIndex((term, index) => term && term !== reference[index]),
  ]).filter((index) => index > 0);
  const chosen = new Set();
  for (let away = 0; away < longest && chosen.size < MOST_ENTRIES; away++) {
    for (const index of [data.disputed?.index ?? longest, longest, ...marks].flatMap((mark) => [mark - away, mark + away])) {
      if (index > 0 && index <= longest && chosen.size < MOST_ENTRIES) chosen.add(index);
    }
  }
  const sorted = [...chosen].sort((a, b) => a - b);
  return sorted.flatMap((index, nth) => (index > (sorted[nth - 1] ?? 0) + 1 ? [null, index] : [index]));
}

function entryCell({ terms, snapshot, commit }, index) {
  if (index === null || index >= terms.length) return node("td");
  const made = node("td", terms[index] || (index <= snapshot ? "" : "?"), "entry");
  made.classList.add(`on-${TERM_COLOURS[terms[index] % TERM_COLOURS.length]}`);
  made.classList.toggle("disputed", index === data.disputed?.index);
  made.classList.toggle("unknown", !terms[index] && index > snapshot);
  made.classList.toggle("compacted", index <= snapshot);
  made.classList.toggle("committed", index <= commit);
  made.classList.toggle("commit", index === commit);
  return made;
}

function fillLogs() {
  element("logs-section").hidden = !data.logs.length && !data.is_live;
  if (element("logs-section").offsetParent === null) return;
  const logs = logsAt(state.cursor);
  const rows = servers.filter((host) => progress[host].at.length && !hiddenHosts.has(host))
    .map((host) => ({ host, ...logs[host], commit: progressAt(host, state.cursor)?.commit ?? 0 }));
  const indices = indicesOf(rows);
  const titleOf = (host) => hostName(host) + (data.disputed?.index && hosts[host] === data.disputed.host ? " claims" : "");
  const rowOf = (row) => around("tr", node("th", titleOf(row.host)), ...indices.map((index) => entryCell(row, index)));
  const heads = around("tr", node("th", "index"), ...indices.map((index) => node("th", index ?? "…")));
  element("logs").replaceChildren(heads, ...rows.map(rowOf));
}
