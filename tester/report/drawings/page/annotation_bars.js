// Draws lasting annotations (intervals) as bars in their host's lane. Overlapping ones go into separate rows.

const INTERVAL = 15; // px, the height of a row
const MOST_INTERVAL_ROWS = 4; // further intervals overlap in the last row

/** Each host's layers. A layer has its intervals in order (`rows`), and the running maximum of their ends. */
const intervalRows = byHost(intervals.host).map((all) => {
  const layers = [];
  for (const interval of all) {
    let layer = layers.find((other) => other.end <= intervals.start[interval]);
    if (!layer && layers.length < MOST_INTERVAL_ROWS) layers.push((layer = { rows: [], latestEnd: [], end: 0 }));
    layer ||= layers[layers.length - 1];
    layer.end = Math.max(layer.end, intervals.end[interval]);
    layer.rows.push(interval);
    layer.latestEnd.push(layer.end);
  }
  return layers;
});

const intervalRoom = (host) => (shown.annotate ? intervalRows[host].length * INTERVAL : 0);
const intervalsTop = (lane) => laneTop(lane) + (isServer(lane.host) ? 3 + ROLE + MARKS : CLERK - 1);
const intervalText = (interval) => `${texts[intervals.topic[interval]]}: ${texts[intervals.text[interval]]}`;
const intervalLength = (interval) => lengthText(intervals.end[interval] - intervals.start[interval]);

/** Names what ended an interval, if the code itself did not. */
const ENDED_BY = { crash: "the crash", shutdown: "the shutdown", run: "the end of the run" };

function drawIntervals(c, lane) {
  if (!shown.annotate) return;
  intervalRows[lane.host].forEach(({ rows, latestEnd }, nth) => {
    const top = intervalsTop(lane) + nth * INTERVAL + 1;
    let drawnTo = -1;
    for (let i = lowerBound(latestEnd, view.from); i < rows.length && intervals.start[rows[i]] <= view.to; i++) {
      const interval = rows[i];
      const [left, right] = barEnds(intervals.start[interval], intervals.end[interval]);
      const marked = isMarked("interval", interval);
      if (right < gutter || (right < drawnTo + 1 && !marked)) continue;
      drawnTo = Math.max(right, drawnTo);
      const fill = colours[right - left > 4 ? "interval" : "interval-edge"];
      drawEdgedBar(c, fill, colours["interval-edge"], left, top, right - left, INTERVAL - 2, marked);
      const crashed = intervals.by[interval] === "crash";
      if (crashed && right < width) fillBox(c, colours.bad, right - 2, top, 2, INTERVAL - 2);
      const follows = i + 1 < rows.length ? x(intervals.start[rows[i + 1]]) : width;
      drawIntervalText(c, interval, [Math.max(left, gutter), right, follows], top);
    }
  });
}

/** Draws an interval's text in its bar. A long text runs on until the next bar begins. */
function drawIntervalText(c, interval, [left, right, follows], top) {
  const room = Math.min(follows, right + 260) - left - 9;
  if (room < 16) return;
  setText(c, colours["interval-text"], 11);
  labelBetween(c, intervalText(interval), left + 5, left + 5 + room, top + INTERVAL / 2 - 0.5);
}

/** Returns the interval at a point (the latest, if there are several), or -1. */
function intervalAt(lane, px, py) {
  if (lane.host < 0 || !shown.annotate) return -1;
  const layer = intervalRows[lane.host][Math.floor((py - intervalsTop(lane)) / INTERVAL)];
  if (!layer) return -1;
  let best = -1;
  const greatest = timeAt(px + 3);
  for (let i = lowerBound(layer.latestEnd, timeAt(px - 3)); i < layer.rows.length; i++) {
    if (intervals.start[layer.rows[i]] > greatest) break;
    if (x(intervals.end[layer.rows[i]]) >= px - 3) best = layer.rows[i];
  }
  return best;
}

function intervalY(interval) {
  const lane = laneOf[intervals.host[interval]];
  if (!lane || !shown.annotate) return null;
  const nth = intervalRows[lane.host].findIndex(({ rows }) => rows.includes(interval));
  return intervalsTop(lane) + nth * INTERVAL + INTERVAL / 2;
}
