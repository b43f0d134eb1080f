// Spaces the time axis by events, and chooses what a failure's page shows first.

const AT_FIRST = [22, 70]; // the least and the most width of the first view, in axis units ("places")
const NEAR_A_MARK = 3; // places on each side of a mark
const FARTHEST_MARK = 1500; // places before the verdict; the first view leaves out earlier marks

const markTimes = [...marks.map((mark) => mark.at), ...answered.map((request) => messages.sent[request])]
  .sort((a, b) => a - b);
let openingTimes = []; // the times of the verdict and of the marks in the first view

/** Sets up the axis. With `state.byEvents`, each instant that has a shown event gets about the same room. */
function spaceAxis() {
  view.knots = null;
  openingTimes = [...markTimes, data.verdict_at].sort((a, b) => a - b);
  element("axis").setAttribute("aria-pressed", String(state.byEvents));
  if (!state.byEvents) return;
  const [times, places] = [[view.span[0]], [0]];
  const add = (time, room) => time > times.at(-1) && times.push(time) && places.push(places.at(-1) + room);
  const ahead = [...markTimes];
  for (let event = 0; event < events.count; event++) {
    while (ahead[0] <= events.at[event]) add(ahead.shift(), 2);
    const gap = events.at[event] - times.at(-1);
    if (eventShown(event)) add(events.at[event], gap < SECOND / 2e4 ? 0.4 : gap > SECOND / 50 ? 2 : 1);
  }
  for (const time of [...ahead, END]) add(time, 2);
  add(view.span[1], 4);
  view.knots = { times, places };
  if (marks.length) widenAtMarks(places);
}

/** Gives the events near marks at least two thirds of the first view, and leaves room after the end of the run. */
function widenAtMarks(places) {
  const verdict = placeOfTime(data.verdict_at);
  openingTimes = openingTimes.filter((time) => Math.abs(verdict - placeOfTime(time)) <= FARTHEST_MARK);
  const centres = openingTimes.map(placeOfTime);
  const steps = places.slice(1).map((place, i) => place - places[i]);
  const isNear = steps.map((step, i) => centres.some((mid) => Math.abs(places[i] + step / 2 - mid) <= NEAR_A_MARK));
  const sums = { near: 0, far: 0 };
  steps.forEach((step, i) => {
    if (places[i] >= centres[0] && places[i] < centres.at(-1)) sums[isNear[i] ? "near" : "far"] += step;
  });
  const factor = Math.max(1, (2 * sums.far) / (sums.near || 1));
  steps.forEach((step, i) => { places[i + 1] = places[i] + step * (isNear[i] ? factor : 1); });
  places[places.length - 1] = places.at(-2) + Math.max(AT_FIRST[0], sums.near * factor + sums.far) * 0.25;
}

function toggleAxis() {
  state.byEvents = !state.byEvents;
  spaceAxis();
  show(view.from, view.to);
}

/** Unlike the opening of the page, the reader's request overrides hidden lanes. */
function goToVerdict() {
  goToLanes(...guiltyHosts);
  showVerdict();
}

/** Shows the verdict and the marks. Without marks, it shows the last events before the verdict. */
function showVerdict() {
  if (data.verdict_at === null) return fit();
  const [start, end] = [openingTimes[0], openingTimes.at(-1)].map(placeOfTime);
  const narrow = clamp((width - gutter) / 800, 0.35, 1);
  const [least, most] = view.knots ? AT_FIRST.map((size) => size * narrow) : [SECOND / 200, SECOND];
  const size = Math.max(least, end - start || most * 0.45);
  keepInView(...guiltyHosts);
  return showPlaces(end - size * 1.15, end + size * 0.2);
}
