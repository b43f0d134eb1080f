// Draws a bar at the lower edge of a clerk's lane while it holds a lock. It is red while another clerk holds it too.

const HOLD = 15; // px, a bar and the gap below it

const locks = lasting(data.holds);
const lockRows = byHost(locks.host);

const lockRoom = (host) => (lockRows[host].length ? HOLD : 0);
const locksTop = (lane) => laneTop(lane) + lane.height - HOLD;
const lockText = (hold) => `holds ${texts[locks.lock[hold]]}`;

function drawLocks(c, lane) {
  const top = locksTop(lane);
  let drawnTo = -1;
  for (const hold of lockRows[lane.host]) {
    const [left, right] = barEnds(locks.start[hold], locks.end[hold]);
    if (right < gutter || left > width || (right < drawnTo + 1 && !locks.shared[hold])) continue;
    drawnTo = right;
    drawEdgedBar(c, colours.l, colours["l-edge"], left, top, right - left, HOLD - 3, isMarked("hold", hold));
    setText(c, colours["l-text"], 11);
    const shared = locks.shared[hold] ? locks.shared[hold].map(x) : [right, right];
    const [from, to] = [Math.max(left, gutter), Math.min(right, shared[0])];
    if (to - from > 24) labelBetween(c, lockText(hold), from + 5, to - 3, top + HOLD / 2 - 1);
    if (locks.shared[hold]) drawShared(c, shared, top);
  }
}

/** Draws the overlap of two holds. It has a minimum width, because a run often ends as soon as the overlap begins. */
function drawShared(c, [from, to], top) {
  const left = Math.max(from, gutter);
  const right = Math.max(to, left + 6);
  fillBox(c, colours.bad, left, top, right - left, HOLD - 3);
  setText(c, colours.bad, 11, 600);
  labelBetween(c, "✗ shared", right + 4, right + 120, top + HOLD / 2 - 1, { rank: RANK.strong });
}

/** Returns the hold at a point, or -1. */
function lockAt(lane, px, py) {
  if (lane.host < 0 || !lockRows[lane.host].length || py < locksTop(lane)) return -1;
  return lockRows[lane.host].findLast((hold) => x(locks.start[hold]) <= px + 3 && x(locks.end[hold]) >= px - 3) ?? -1;
}
