// Lists the answers that cannot all be right, each with a bar that shows which of them came before which.

const LETTERS = "ABCDEFGH";

/** Returns the label of the operation at `place`: a letter, or a number if the proofs refer to each other by number. */
const markOf = (place) => (data.contradiction.is_named ? `(${place + 1})` : LETTERS[place]);

/** Returns an operation's label in the list, followed by a space, or "" if the operation is not listed. */
function letterOf(operation) {
  const place = data.contradiction ? state.part.accused.indexOf(operation) : -1;
  return place < 0 ? "" : `${markOf(place)} `;
}

/** Returns the range of the axis to show at first: the partition's contradiction or culprit, or else the whole history. */
function firstView(part) {
  if (!(data.contradiction || blamedPartition) || !part.accused.length) return view.span;
  const from = Math.min(...part.accused.map((operation) => part.begin[operation]));
  const to = Math.max(...part.accused.map((operation) => part.shownEnd[operation]));
  const pad = (to - from) * (part.accused.length > 1 ? 0.4 : 3);
  return pad ? [Math.max(view.span[0], from - pad), Math.min(view.span[1], to + pad)] : view.span;
}

function listContradiction() {
  const { partition, operations, proofs } = data.contradiction;
  const part = data.partitions[partition];
  const ends = (operation) => [part.call[operation], part.return[operation] ?? Infinity];
  const times = [...new Set(operations.flatMap(ends))].sort((a, b) => a - b);
  element("contradiction").hidden = false;
  operations.forEach((operation, place) => {
    const [call, back] = ends(operation);
    const bar = Object.assign(node("button", markOf(place)), { type: "button", title: "show it in the history" });
    bar.style.marginLeft = `${(100 * (times.indexOf(call) + 0.15)) / times.length}%`;
    bar.style.width = `${(100 * (times.indexOf(back) - times.indexOf(call) + 0.7)) / times.length}%`;
    bar.addEventListener("click", () => {
      element("partition").value = String(partition);
      showPartition(partition);
      goTo(operation);
    });
    const track = node("span", "", "track");
    track.append(bar);
    const name = `client ${part.clients[part.lane[operation]]}'s ${data.texts[part.text[operation]]}`;
    const when = data.contradiction.is_named ? "" : `between ${timeText(call, 0)} and ${timeText(back, 0)}, `;
    const proof = `: ${when}${data.texts[proofs[place]]}`;
    const remark = part === blamedPartition && operation === data.failure.blamed[0] ? " (the culprit)" : "";
    element("contradiction").append(around("li", track, around("p", node("strong", name + remark), proof)));
  });
}

/** Draws an arrow from each operation of a cycle to the next one, with the name of the edge. */
function drawCycle(c) {
  const { part } = state;
  const edges = part.accused.length ? (data.contradiction?.edges ?? []) : [];
  const middle = (operation) => {
    const [left, right] = [part.begin[operation], part.shownEnd[operation]].map((at) => clamp(x(at), gutter, width));
    return [(left + right) / 2, barTop(laneOf(operation)) + BAR / 2];
  };
  edges.forEach((edge, place) => {
    const [[x0, y0], [x1, y1]] = [place, (place + 1) % edges.length].map((nth) => middle(part.accused[nth]));
    // Each arrow bends to its own side, so that those of a cycle of two do not cover each other.
    const length = Math.hypot(x1 - x0, y1 - y0) || 1;
    const [bendX, bendY] = [(x0 + x1) / 2 - (60 * (y1 - y0)) / length, (y0 + y1) / 2 + (60 * (x1 - x0)) / length];
    const [fromY, toY] = [y0, y1].map((y) => y + (Math.sign(bendY - y) * BAR) / 2);
    c.beginPath();
    c.moveTo(x0, fromY);
    c.quadraticCurveTo(bendX, bendY, x1, toY);
    stroke(c, colours.bad, 2);
    const angle = Math.atan2(toY - bendY, x1 - bendX);
    const barb = (turn) => [x1, toY, x1 - 10 * Math.cos(angle + turn), toY - 10 * Math.sin(angle + turn)];
    drawLines(c, colours.bad, 2, [barb(0.45), barb(-0.45)]);
    setText(c, colours.bad, 12, 700, "center");
    const [px, py] = [(x0 + 2 * bendX + x1) / 4, (fromY + 2 * bendY + toY) / 4];
    labelAt(c, edge, [0, -14, 14].map((by) => [px, py + by]), { rank: RANK.callout, rim: colours.page });
  });
}
