// A chart of lanes over a time axis, on the page's canvases #chart and #overview. The page draws the lanes' content.
//
//             gutter
//            +-------+--------------------------+
//            |       | axis                     |  AXIS
//     #chart | name  | lane                     |  the lanes scroll by view.top
//            | name  | lane                     |
//            +-------+--------------------------+
//                    view.from            view.to
//  #overview | title |    [ in view ]           |  all of view.span
//
// A page sets `view.span`, and calls `startChart`. After that it calls `draw` whenever something that it shows changes.

const chart = element("chart");
const overview = element("overview");
const tip = element("tip");

const AXIS = 28; // px
const MORE_LANES = 22; // px, at the bottom, where the number of further lanes may cover a lane's name

const view = {
  span: [0, 1], // the whole time range, in the page's unit of time
  least: 0, // the shortest time that the user can zoom to
  from: 0, // the start and the end of the visible time
  to: 1,
  top: 0, // px that the lanes are scrolled
  knots: null, // for an axis that is not linear in time: { times, places }, both ascending; see `placeOfTime`
  box: null, // px, while the user draws a box to zoom to: [left, right]
};

let width = 0; // px, of both canvases
let height = 0; // px, of the chart's axis and lanes
let gutter = 114; // px
let lanes = []; // from the top down: { number, top, height }, and what the page adds; `top` is without scrolling

/** The callbacks and options that the page passes to `startChart`. The first three are required. */
const page = {
  layOut: null, // (): sets `lanes` for the current `height`, before each frame; may lower `height` to draw below it
  draw: null, // (c, the lanes in view): draws over the lanes' backgrounds, with `drawAxis`, `inLanes` and `drawNames`
  drawOverview: null, // (c, its height): draws all of `view.span`, with `overviewX`
  overviewTitle: "all",
  glance: 0, // while nearly all is in view, a click on the overview zooms to this much time; 0: it does not zoom
  anchor: () => null, // the time that keys and buttons zoom around if it is in view; else they use the middle
  onView() {}, // (): the view was zoomed or moved
  onPoint() {}, // (px, py): the pointer is there, and no button is down
  onClick() {}, // (px, py)
  onLeave() {}, // (event): the pointer has left the chart
  keys: {}, // as for `onKeys`, in addition to the chart's own
};

const resizes = new ResizeObserver(() => draw());

function startChart(given) {
  Object.assign(page, given);
  layOutChart();
  listenToChart();
  resizes.observe(chart);
  listen(systemIsDark, "change", recolour);
  keepSwitchInAddress("dark", isDark, toggleTheme);
  document.documentElement.dataset.ready = "true";
}

function layOutChart() {
  [width, height] = [chart.clientWidth, chart.clientHeight];
  page.layOut();
  clampView();
}

// -------------------------------------------------------------- places

/** Converts a time to a place, which is a coordinate along the axis. Zooming and panning are linear in places. */
const placeOfTime = (time) => (view.knots ? along(view.knots.times, view.knots.places, time) : time);
const timeOfPlace = (place) => (view.knots ? along(view.knots.places, view.knots.times, place) : place);

/** Maps `value` from the scale `from` to the scale `to`, by linear interpolation between their entries. */
function along(from, to, value) {
  const i = clamp(lastUpTo(from, value), 0, from.length - 2);
  return to[i] + ((value - from[i]) / (from[i + 1] - from[i])) * (to[i + 1] - to[i]);
}

const placesInView = () => [placeOfTime(view.from), placeOfTime(view.to)];
const showPlaces = (from, to) => show(...keptInSpan(from, to));

function x(time) {
  const [from, to] = placesInView();
  return gutter + ((placeOfTime(time) - from) / (to - from)) * (width - gutter);
}

function timeAt(px) {
  const [from, to] = placesInView();
  return timeOfPlace(from + ((px - gutter) / (width - gutter)) * (to - from));
}

const isInView = (time) => time !== null && time >= view.from && time <= view.to;
const wholeTime = () => view.span[1] - view.span[0];
const overviewX = (time) => gutter + ((time - view.span[0]) / wholeTime()) * (width - gutter);

/** Returns [left, right] in px for a time range, clipped to the view. If the range is out of view, left > right. */
const visibleEnds = (start, end) => [Math.max(x(start), gutter), Math.min(x(end), width)];

/** Returns [left, right] in px for a bar, at least 2 px apart. An end out of view is put just beyond the edge. */
function barEnds(start, end) {
  const left = Math.max(x(start), gutter - 12);
  return [left, Math.max(Math.min(x(end), width + 12), left + 2)];
}

const laneTop = (lane) => AXIS + lane.top - view.top;
const laneAt = (py) => lanes.find((lane) => py >= Math.max(laneTop(lane), AXIS) && py < laneTop(lane) + lane.height);
const lanesHeight = () => (lanes.length ? lanes.at(-1).top + lanes.at(-1).height : 0);
const laneColour = (lane) => (lane.number % 2 ? colours.page : colours.lane);

// -------------------------------------------------------------- moving the view

const allowedSize = (size) =>
  clamp(size, view.knots ? 2 : view.least, placeOfTime(view.span[1]) - placeOfTime(view.span[0]));

/** Shifts and resizes a range of places to fit into `view.span`, and returns it as [start time, end time]. */
function keptInSpan(from, to) {
  const size = allowedSize(to - from);
  const start = clamp(from, placeOfTime(view.span[0]), placeOfTime(view.span[1]) - size);
  return [timeOfPlace(start), timeOfPlace(start + size)];
}

function clampView() {
  [view.from, view.to] = keptInSpan(...placesInView());
  view.top = clamp(view.top, 0, Math.max(0, AXIS + lanesHeight() - height));
}

function show(from, to) {
  [view.from, view.to] = [from, to];
  clampView();
  draw();
  page.onView();
  writeAddressSoon();
}

const fit = () => show(...view.span);

/** Shows `factor` times as much time. The time `fixed` stays where it is. */
function zoom(factor, fixed = isInView(page.anchor()) ? page.anchor() : (view.from + view.to) / 2) {
  const [[from, to], place] = [placesInView(), placeOfTime(fixed)];
  const size = allowedSize((to - from) * factor);
  const start = place - ((place - from) / (to - from)) * size;
  showPlaces(start, start + size);
}

function move(px, lanesPx = 0) {
  const [from, to] = placesInView();
  const by = (px / (width - gutter)) * (to - from);
  view.top += lanesPx;
  showPlaces(from + by, to + by);
}

function scrollToLane(lane) {
  const least = AXIS + lane.top + lane.height + MORE_LANES - height;
  view.top = Math.min(Math.max(view.top, least), lane.top);
}

/** Scrolls to a time and a lane, and zooms in if something that lasts for `length` would be too small to read. */
function reveal(time, lane = null, length = 0) {
  if (lane) scrollToLane(lane);
  const [[from, to], place] = [placesInView(), placeOfTime(time)];
  const size = !view.knots && length > 0 && to - from > length * 30 ? length * 10 : to - from;
  if (size === to - from && place >= from + size * 0.05 && place <= to - size * 0.1) showPlaces(from, to);
  else showPlaces(place - size * 0.4, place + size * 0.6);
}

// -------------------------------------------------------------- drawing

const draw = oncePerFrame(() => {
  layOutChart();
  const c = context(chart);
  if (width < gutter + 20) return;
  const visible = lanes.filter((lane) => laneTop(lane) + lane.height > AXIS && laneTop(lane) < height);
  for (const lane of visible) fillBox(c, laneColour(lane), 0, laneTop(lane), width, lane.height);
  page.draw(c, visible);
  drawMoreLanes(c);
  drawLabels(c);
  if (view.box) fillBox(c, colours.cursor, view.box[0], AXIS, view.box[1] - view.box[0], height - AXIS, 0.15);
  if (overview.clientHeight) drawOverview(context(overview), overview.clientHeight);
});

function recolour() {
  colours = themeColours();
  draw();
}

/** Runs `drawing` clipped to the lanes, so that it cannot cover the names or the axis. */
const inLanes = (c, drawing) => within(c, gutter, AXIS, width - gutter, height - AXIS, drawing);

/** Draws the axis and grid, and returns the tick step. `label(time, step)` returns a tick's text, or "" to omit it. */
function drawAxis(c, label, leastStep = 0) {
  const [ticks, step] = view.knots ? ticksAtKnots() : roundTicks(leastStep);
  fillBox(c, colours.page, 0, 0, width, AXIS);
  setText(c, colours.soft, 11, 400, "center");
  for (const time of ticks) {
    const px = Math.round(x(time)) + 0.5;
    const text = label(time, step);
    if (!text || px < gutter) continue;
    drawLines(c, colours.line, 1, [[px, AXIS - 5, px, height]]);
    if (px - 30 > gutter && px + 34 < width) labelAt(c, text, [[px, AXIS / 2 - 1]]);
  }
  return step;
}

const mostTicks = () => Math.max(2, (width - gutter) / 115);

function roundTicks(leastStep) {
  const least = Math.max(leastStep, (view.to - view.from) / mostTicks());
  const ten = 10 ** Math.floor(Math.log10(least));
  const step = [1, 2, 5, 10].map((n) => n * ten).find((candidate) => candidate >= least * 0.999);
  const ticks = [];
  for (let n = Math.ceil(view.from / step); n * step <= view.to; n++) ticks.push(n * step);
  return [ticks, step];
}

function ticksAtKnots() {
  const { times, places } = view.knots;
  const [from, to] = placesInView();
  const apart = 2 ** Math.ceil(Math.log2((to - from) / mostTicks()));
  const ticks = [];
  for (let n = Math.ceil(from / apart); n * apart <= to; n++) ticks.push(times[lowerBound(places, n * apart)]);
  return [ticks.filter(isInView), SECOND / 1e4];
}

/** Draws the gutter below its `title`. `drawName(lane)` writes into one lane's part of it. */
function drawNames(c, visible, title, drawName) {
  fillBox(c, colours.page, 0, 0, gutter, AXIS);
  setText(c, colours.soft, 11);
  labelAt(c, title, [[12, AXIS / 2 - 1]]);
  within(c, 0, AXIS, gutter, height - AXIS, () => {
    for (const lane of visible) {
      fillBox(c, laneColour(lane), 0, laneTop(lane), gutter, lane.height);
      setText(c, colours.text, 12, 600);
      drawName(lane);
    }
  });
  drawLines(c, colours.line, 1, [[gutter + 0.5, 0, gutter + 0.5, height], [0, AXIS + 0.5, width, AXIS + 0.5]]);
}

/** Draws a scroll bar for the lanes, and the number of lanes that are further down. */
function drawMoreLanes(c) {
  const whole = lanesHeight();
  const room = height - AXIS;
  if (whole <= room + 1) return;
  const high = Math.max((room / whole) * room - 4, 5);
  fillRound(c, colours.soft, width - 8, AXIS + (view.top / whole) * room + 2, 5, high, 2.5, 0.45);
  const below = lanes.filter((lane) => laneTop(lane) + lane.height / 2 > height).length;
  if (!below) return;
  const text = `▾ ${below} more`;
  setText(c, colours.text, 11, 600);
  labelAt(c, text, [[14, height - 12.5]], { rank: RANK.frame, plate: { fill: colours.panel, edge: colours.line } });
}

/** Draws the page's overview, dims what is out of view, and frames the rest. */
function drawOverview(c, high) {
  page.drawOverview(c, high);
  const [left, right] = [overviewX(view.from), overviewX(view.to)];
  fillBox(c, colours.page, gutter, 0, left - gutter, high, 0.55);
  fillBox(c, colours.page, right, 0, width - right, high, 0.55);
  frameBox(c, colours.text, 1.2, left + 0.5, 1, Math.max(3, right - left - 1), high - 2);
  setText(c, colours.soft, 11);
  c.fillText(page.overviewTitle, 12, high / 2);
}

/** Marks a time in the overview. */
const markOverview = (c, colour, thick, time) =>
  fillBox(c, colour, overviewX(time) - thick / 2, 0, thick, overview.clientHeight);

// -------------------------------------------------------------- the tooltip

let tipSubject = null;

/** Shows the tooltip beside a point of the chart. `parts()` builds its content, unless it already shows `subject`. */
function showTip(subject, parts, px, py) {
  if (tip.hidden || subject !== tipSubject) tip.replaceChildren(...parts());
  tipSubject = subject;
  tip.hidden = false;
  const [canvas, box] = [chart.getBoundingClientRect(), tip.getBoundingClientRect()];
  const left = canvas.left + clamp(px, gutter, width);
  const top = canvas.top + clamp(py, AXIS, height);
  tip.style.left = `${Math.max(4, left + 18 + box.width > window.innerWidth ? left - 18 - box.width : left + 18)}px`;
  tip.style.top = `${Math.max(4, top + 18 + box.height > window.innerHeight ? top - 14 - box.height : top + 18)}px`;
}

function hideTip() {
  tip.hidden = true;
}
