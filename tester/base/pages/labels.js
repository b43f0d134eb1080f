// Places all texts of the chart, so that no two overlap.
//
// While a frame is drawn, `labelAt` and `labelBetween` only queue a text with its possible positions, in the style of
// the last `setText`. Then `drawLabels` gives each text its first free position, by rank, and draws it over the shapes.
// A text that fits nowhere is left out. Both functions take these options:
//
//   rank     one of RANK; among equals the earlier label wins
//   rim      a colour around the letters, so that they can be read over lines
//   plate    { fill, edge } of a box behind the text
//   pointer  [px, py], to which a line leads from the plate
//   subject  what `labelledAt` returns for it

const RANK = { frame: 0, callout: 1, strong: 2, sign: 3, plain: 4, aside: 5 };
const PLATE = [5, 3]; // px beside, and above and below, the text on a plate
const LEAST_CUT = 14; // the least width in px of a text that is cut

let wantedLabels = [];
let placedLabels = []; // each has its `box`: [left, top, right, bottom]

const overlap = (a, b) => a[0] < b[2] && b[0] < a[2] && a[1] < b[3] && b[1] < a[3];
const isFree = (box) => !placedLabels.some((other) => overlap(box, other.box));
const labelledAt = (px, py) => placedLabels.find(({ box }) => overlap(box, [px, py, px, py]))?.subject;

/** Queues a label. `place(bounds, half)` returns its { text, box } or null; `half` is half of the text's height. */
function wantLabel(c, options, place) {
  const bounds = clipBox ?? [0, 0, width, height];
  wantedLabels.push({ rank: RANK.plain, ...options, font: c.font, size: textSize, colour: c.fillStyle, bounds, place });
}

/** Queues an uncut text for the first free one of `spots`, each [px, py] as for `fillText`. */
function labelAt(c, text, spots, options = {}) {
  const wide = textWidth(c, text);
  const before = { center: wide / 2, right: wide }[c.textAlign] ?? 0;
  const [beside, above] = options.plate ? PLATE : [0.5, 0];
  wantLabel(c, options, ([left, top, right, bottom], half) => {
    const margin = options.plate ? half + above : 0; // a plain text may scroll half out of view
    for (const [px, py] of spots) {
      const box = [px - before - beside, py - half - above, px - before + wide + beside, py + half + above];
      const isInside = box[0] >= left && box[2] <= right && py - margin >= top && py + margin <= bottom;
      if (isInside && isFree(box)) return { text, box };
    }
    return null;
  });
}

/** Queues a text for the first gap between `from` and `to` that fits. If none does, uses `options.shorter` or cuts. */
function labelBetween(c, whole, from, to, py, options = {}) {
  wantLabel(c, options, ([left, top, right, bottom], half) => {
    if (py < top || py > bottom) return null;
    const gaps = gapsIn([Math.max(from, left), py - half, Math.min(to, right), py + half]);
    const room = Math.max(0, ...gaps.map(([, size]) => size));
    const text = options.shorter ? [whole, ...options.shorter].find((each) => textWidth(c, each) <= room)
      : room >= Math.min(LEAST_CUT, textWidth(c, whole.slice(0, 9))) && clipped(c, whole, room);
    const gap = text && gaps.find(([, size]) => size >= textWidth(c, text));
    return gap ? { text, box: [gap[0], py - half, gap[0] + textWidth(c, text), py + half] } : null;
  });
}

/** Reserves a box as if it were a label of `rank`, so that less important texts do not cover a shape. */
const reserve = (c, box, rank) => wantLabel(c, { rank }, () => ({ text: "", box }));

/** Returns the free parts of a row, each as [left, width]. */
function gapsIn(row) {
  const gaps = [];
  let start = row[0];
  for (const { box } of placedLabels.filter((each) => overlap(row, each.box)).sort((a, b) => a.box[0] - b.box[0])) {
    gaps.push([start, box[0] - 4 - start]);
    start = Math.max(start, box[2] + 4);
  }
  return [...gaps, [start, row[2] - start]];
}

function drawLabels(c) {
  placedLabels = [];
  for (const label of wantedLabels.sort((a, b) => a.rank - b.rank)) {
    c.font = label.font;
    const found = label.place(label.bounds, label.size / 2 + 0.5);
    if (found) placedLabels.push(Object.assign(label, found));
  }
  wantedLabels = [];
  for (const { pointer, plate, box } of placedLabels.filter((label) => label.pointer)) {
    drawLines(c, plate.edge, 1, [[...pointer, clamp(pointer[0], box[0], box[2]), clamp(pointer[1], box[1], box[3])]]);
  }
  for (const label of placedLabels.filter(({ text }) => text)) {
    const [left, top, right, bottom] = label.bounds;
    if (label.box[1] >= top && label.box[3] <= bottom) writeLabel(c, label);
    else within(c, left, top, right - left, bottom - top, () => writeLabel(c, label));
  }
}

function writeLabel(c, { text, box: [left, top, right, bottom], font, colour, rim, plate }) {
  if (rim) fillBox(c, rim, left, top + 1, right - left, bottom - top - 2, 0.7);
  if (plate) fillRound(c, plate.fill, left, top, right - left, bottom - top, 4);
  if (plate?.edge) stroke(c, plate.edge, 1);
  Object.assign(c, { font, fillStyle: colour, textAlign: "left" });
  const [px, py] = [(left + right - textWidth(c, text)) / 2, (top + bottom) / 2];
  if (rim) {
    Object.assign(c, { lineWidth: 3.5, lineJoin: "round", strokeStyle: rim });
    c.strokeText(text, px, py);
  }
  c.fillText(text, px, py);
}
