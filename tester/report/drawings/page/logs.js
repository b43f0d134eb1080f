// The servers' logs at the cursor, side by side: a row of entries for each, coloured by term.

const MOST_ENTRIES = 12; // in a row

/** Returns a server's row at the cursor. Its `remark` keeps an old or unknown log from looking like the present one. */
function logRow(host) {
  const row = { host, terms: [0], snapshot: 0, commit: 0, remark: "" };
  const log = logAt(host, state.cursor);
  if (!data.is_observed) return { ...row, ...log };
  if (log) return { ...row, ...log, commit: commitAt(host, state.cursor) ?? 0 };
  if (roleAt(host, state.cursor)?.role === "-") {
    const times = logChanges[host].at;
    const lastLog = logAt(host, times[lastUpTo(times, state.cursor)] - 1);
    if (lastLog) return { ...row, ...lastLog, remark: "before it stopped" };
  }
  return { ...row, remark: "unknown" };
}

/** Chooses the indices to show. Long logs show only those near each log's end, commit index and first difference. */
function indicesOf(rows) {
  const longest = Math.max(1, ...rows.map(({ terms }) => terms.length - 1));
  const reference = rows.find(({ terms }) => terms.length - 1 === longest)?.terms ?? [];
  const marks = rows.flatMap(({ terms, commit }) => [
    terms.length - 1, commit, terms.findIndex((term, index) => term && term !== reference[index]),
  ]).filter((index) => index > 0);
  const lowest = Math.max(1, Math.min(...rows.map(({ snapshot }) => snapshot))); // all have compacted what is below
  const chosen = new Set();
  for (let away = 0; away < longest && chosen.size < MOST_ENTRIES; away++) {
    for (const index of [data.disputed?.index ?? longest, longest, ...marks].flatMap((mark) => [mark - away, mark + away])) {
      if (index >= lowest && index <= longest && chosen.size < MOST_ENTRIES) chosen.add(index);
    }
  }
  const sorted = [...chosen].sort((a, b) => a - b);
  return sorted.flatMap((index, nth) => (index > (sorted[nth - 1] ?? 0) + 1 ? [null, index] : [index]));
}

function entryCell({ terms, snapshot, commit }, index) {
  if (index === null || index >= terms.length) return node("td");
  const made = node("td", terms[index] || (index <= snapshot ? "" : "?"), "entry");
  made.classList.add(`on-${termColours[terms[index]]}`);
  made.classList.toggle("disputed", index === data.disputed?.index);
  made.classList.toggle("unknown", !terms[index] && index > snapshot);
  made.classList.toggle("compacted", index <= snapshot);
  made.classList.toggle("committed", index <= commit);
  made.classList.toggle("commit", index === commit);
  return made;
}

function fillLogs() {
  element("logs-section").hidden = !hasLog && !data.is_live;
  if (element("logs-section").offsetParent === null) return;
  const runsRaft = (host) => progress[host].at.length || logChanges[host].at.length;
  const rows = servers.filter((host) => runsRaft(host) && !hiddenHosts.has(host)).map(logRow);
  const indices = indicesOf(rows);
  const rowOf = (row) => around("tr", node("th", hostName(row.host)),
    ...indices.map((index) => entryCell(row, index)), row.remark && node("th", row.remark));
  const heads = around("tr", node("th", "index"), ...indices.map((index) => node("th", index ?? "…")));
  element("logs").replaceChildren(heads, ...rows.map(rowOf));
}
