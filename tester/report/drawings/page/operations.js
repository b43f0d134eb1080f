// Draws clerks' operations as bars. If their history was checked, it also marks where each took effect.

const named = new Set(data.named); // the operations that the failure is about
const culprit = data.named[0] ?? null;

const crashedAt = new Map([...notes.kind.keys()].filter((note) => NOTE_KINDS[notes.kind[note]] === "crash"
  && !isServer(notes.host[note])).map((note) => [notes.host[note], notes.at[note]]));
const shownEnd = (call) => Math.min(calls.end[call], crashedAt.get(calls.host[call]) ?? END);

function drawOperations(c, lane) {
  const rows = callRows[lane.host];
  const ats = callTimes[lane.host];
  const top = laneTop(lane) + (CLERK - BAR) / 2;
  let drawnTo = -1;
  for (let nth = Math.max(0, lastUpTo(ats, view.from)); nth < rows.length && ats[nth] <= view.to; nth++) {
    const call = rows[nth];
    const next = nth + 1 < rows.length ? ats[nth + 1] : END;
    const [left, right] = barEnds(calls.start[call], Math.min(shownEnd(call), next));
    const look = lookOf(call);
    const marked = isMarked("call", call);
    if (right < gutter || (right < drawnTo + 1 && !look.isStrong && !marked)) continue;
    drawnTo = right;
    drawOperation(c, look, [left, right], top, BAR, { marked, never: calls.end[call] === Infinity });
    const follows = nth + 1 < rows.length ? x(next) : width;
    drawOperationText(c, call, [Math.max(left, gutter), right, follows], top, look);
  }
}

function lookOf(call) {
  if (call === culprit) return LOOKS.culprit;
  const look = order && !order.place[orderRow[call]] ? LOOKS.rest : LOOKS.placed;
  return named.has(call) ? { ...look, edge: "bad", dash: [], isStrong: true } : look;
}

/** Draws an operation's text in its bar, running on until the next bar. The culprit's may go left of its bar. */
function drawOperationText(c, call, [left, right, follows], top, look) {
  const isCulprit = look === LOOKS.culprit;
  const room = clamp(follows - 4, right, right + 240) - left - 10;
  if (!isCulprit && room <= 14) return;
  setText(c, colours[look.text], 11.5, isCulprit ? 700 : 400);
  const text = `${isCulprit ? look.symbol : ""}${callText(call).slice(0, 160)}`;
  const needed = Math.min(textWidth(c, text) + 1, left - 8 - gutter);
  const [from, to] = isCulprit && needed > room ? [left - 6 - needed, left - 6] : [left + 5, left + 5 + room];
  labelBetween(c, text, from, to, top + BAR / 2, { rank: look.isStrong ? RANK.strong : RANK.plain });
}

const dotY = (lane) => laneTop(lane) + (CLERK + BAR) / 2;

/** Maps each row of the order to the time at which its operation takes effect, if it does. */
const effectAt = new Map();
if (order) {
  const partitions = order.partitions.map(() => []);
  order.partition.forEach((partition, row) => partitions[partition].push(row));
  for (const rows of partitions) {
    const place = rows.map((row) => order.place[row]);
    const placed = [...rows.keys()].filter((nth) => place[nth]).sort((a, b) => place[a] - place[b]);
    const begin = rows.map((row) => calls.start[order.call[row]]);
    const points = linearizationPoints(placed, begin, rows.map((row) => order.deadline[row]), data.end);
    placed.forEach((nth, i) => effectAt.set(rows[nth], Math.round(points[i])));
  }
}
const effects = [...effectAt].sort(([, a], [, b]) => a - b);

/** Draws a dot on the lower edge of each operation, at the time when it took effect. */
function drawOrder(c) {
  const room = new Map();
  for (const [row, time] of effects) {
    const call = order.call[row];
    const lane = laneOf[calls.host[call]];
    if (!lane || !isInView(time)) continue;
    const [px, y] = [x(time), dotY(lane)];
    if (px < (room.get(lane) || 0)) continue;
    room.set(lane, px + 3);
    drawEffect(c, px, y, isMarked("call", call));
  }
}
