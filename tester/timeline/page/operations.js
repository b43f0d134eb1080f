// Clerks' operations as bars, and where they took effect, if their history was checked.

const named = new Set(data.named); // the calls that the verdict names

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
    const left = Math.max(x(calls.start[call]), GUTTER - 12);
    const right = Math.max(Math.min(x(Math.min(shownEnd(call), next)), width + 12), left + 2);
    const row = orderRow[call];
    const culprit = order && order.culprit === call;
    const marked = isMarked("call", call);
    if (right < GUTTER || (right < drawnTo + 1 && !culprit && !marked && !named.has(call))) continue;
    drawnTo = right;
    const never = calls.end[call] === Infinity;
    const out = order && (row < 0 || order.place[row] === 0);
    const [fill, edgeColour, ink] = culprit ? ["bad-fill", "bad", "bad-text"]
      : out ? ["rest", "rest-edge", "rest-text"] : ["placed", "placed-edge", "placed-text"];
    const wide = right - left > 5;
    c.beginPath();
    c.roundRect(left, top, right - left, BAR, wide ? (never ? [4, 0, 0, 4] : 4) : 0);
    c.fillStyle = colours[wide ? fill : edgeColour];
    c.fill();
    if (wide || culprit || marked || named.has(call)) {
      c.strokeStyle = colours[marked ? "text" : named.has(call) ? "bad" : edgeColour];
      c.lineWidth = culprit || named.has(call) ? 2.5 : marked ? 2 : 1;
      c.setLineDash(out && !culprit && !named.has(call) ? [4, 3] : []);
      c.stroke();
      c.setLineDash([]);
    }
    const follows = nth + 1 < rows.length ? x(next) : width;
    drawOperationText(c, call, [Math.max(left, GUTTER), right, follows], top, ink);
  }
}

/** Its text is in the bar, or goes on to the next one's; the culprit's is left of it if it must. */
function drawOperationText(c, call, [left, right, follows], top, ink) {
  const culprit = order && order.culprit === call;
  c.font = `${culprit ? 700 : 400} 11.5px ${FONT}`;
  c.textBaseline = "middle";
  c.fillStyle = colours[ink];
  const text = `${culprit ? "✗ " : ""}${callText(call).slice(0, 160)}`;
  const room = Math.max(right, Math.min(follows - 4, right + 240)) - left - 10;
  c.textAlign = "left";
  if (culprit && textWidth(c, text) > room) {
    c.textAlign = "right";
    c.fillText(text, left - 6, top + BAR / 2 + 0.5);
  } else if (room > 14) {
    c.fillText(clipped(c, text, room), left + 5, top + BAR / 2 + 0.5);
  }
}

const dotY = (lane) => laneTop(lane) + (CLERK + BAR) / 2;

/** The rows of those that took effect, in that order; the table has one key after the other. */
const effects = order ? [...order.point.keys()].filter((row) => order.point[row] !== null) : [];
effects.sort((a, b) => order.point[a] - order.point[b]);

/** Where operations took effect: a dot on the lower edge of each, with its place in the order. */
function drawOrder(c) {
  const room = new Map();
  for (const row of effects) {
    const call = order.call[row];
    const lane = laneOf[calls.host[call]];
    if (!lane || !isInView(order.point[row])) continue;
    const [px, y] = [x(order.point[row]), dotY(lane)];
    if (px < (room.get(lane) || 0)) continue;
    room.set(lane, px + 3);
    c.beginPath();
    c.arc(px, y, isMarked("call", call) ? 5 : 3.5, 0, 2 * Math.PI);
    c.fillStyle = colours.path;
    c.fill();
    c.lineWidth = 1.4;
    c.strokeStyle = colours.page;
    c.stroke();
  }
}
