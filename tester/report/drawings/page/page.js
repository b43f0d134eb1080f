// Handles the pointer, keys and buttons, and starts the page.

// -------------------------------------------------------------- pointer

/** The callouts' strip lies over the lanes that are scrolled out of view. */
const thingInLanesAt = (px, py) => (py < height ? thingAt(px, py) : null);

function click(px, py) {
  const lane = py < height ? laneAt(py) : null;
  showDetails();
  if (px < gutter) {
    if (lane) choose(lane.host === state.lane ? -1 : lane.host);
    return;
  }
  if (labelledAt(px, py)) return void goToMark(labelledAt(px, py));
  state.kept = thingInLanesAt(px, py);
  if (state.kept && state.kept.type === "role") state.kept = null;
  if (lane && lane.host >= 0) choose(lane.host);
  state.field = null;
  moveCursor(timeAt(px));
}

function point(px, py) {
  const thing = thingInLanesAt(px, py);
  const same = thing && state.hovered && thing.type === state.hovered.type && thing.row === state.hovered.row;
  state.hovered = thing;
  chart.classList.toggle("over", Boolean(thing || labelledAt(px, py)) || px < gutter);
  if (thing) describe(thing, px, py);
  else hideTip();
  if (!same) draw();
}

function leave() {
  state.hovered = null;
  showKept();
  draw();
}

// -------------------------------------------------------------- keys

function nudge(by) {
  hideTip();
  state.kept = null;
  moveCursor(timeAt(x(state.cursor) + (by * (width - gutter)) / 100));
  reveal(state.cursor);
}

function chooseNext(by) {
  const all = lanes.map((lane) => lane.host).filter((host) => host >= 0);
  if (!all.length) return;
  const at = all.indexOf(state.lane);
  const host = at < 0 ? all[by > 0 ? 0 : all.length - 1] : all[clamp(at + by, 0, all.length - 1)];
  choose(host);
  reveal(clamp(state.cursor, view.from, view.to));
}

function clearSelection() {
  hideTip();
  state.kept = state.hovered = state.field = null;
  element("lanes").open = false;
  choose(-1);
}

/** On a page with a story, the chart has the whole window until the reader asks for a detail. */
function showDetails(isWanted = true) {
  document.body.classList.toggle("chart-alone", !isWanted);
  element("details").hidden = isWanted;
  showPanel();
}

const isChartAlone = () => document.body.classList.contains("chart-alone");

function togglePanel() {
  if (isChartAlone()) return void showDetails();
  document.querySelector("main").classList.toggle("wide");
  showPanel();
  draw();
}

function toggleInsides() {
  if (isChartAlone()) return void showDetails();
  document.body.classList.toggle("no-insides");
  showPanel();
}

const KEYS = {
  w: fit,
  v: () => goToVerdict(),
  c: () => showCulprit(),
  ArrowLeft: (event) => (event.shiftKey ? move(-(width - gutter) / 5) : nudge(-1)),
  ArrowRight: (event) => (event.shiftKey ? move((width - gutter) / 5) : nudge(1)),
  ArrowUp: () => chooseNext(-1),
  ArrowDown: () => chooseNext(1),
  n: () => step(1),
  p: () => step(-1),
  j: () => walkCalls(1),
  k: () => walkCalls(-1),
  ...Object.fromEntries(numberedLinks.map((link) => [link.number, () => chooseLink(link)])),
  h: () => toggle("heartbeat"),
  s: () => togglePanel(),
  e: () => toggleAxis(),
  o: () => (isStoryShown() ? showChart() : showStory()),
  i: () => toggleInsides(),
  "/": () => element("search").focus(),
  "?": () => element("help").showModal(),
  Escape: () => clearSelection(),
};

function inSearch(event) {
  if (event.key === "Enter") nextHit(event.shiftKey ? -1 : 1);
  else if (event.key === "Escape") chart.focus();
  else return;
  event.preventDefault();
}

listen(element("search"), "input", (event) => find(event.target.value));
listen(element("search"), "keydown", inSearch);
listen(element("filters"), "click", ({ target }) => {
  if (target.closest("button")) toggle(target.closest("button").dataset.filter);
});
listen(element("lane-list"), "change", ({ target }) => showLane(hosts.indexOf(target.dataset.host), target.checked));
onClicks({
  axis: toggleAxis,
  details: showDetails,
  "show-story": showStory,
  "show-chart": showChart,
  "insides-toggle": toggleInsides,
  "go-verdict": goToVerdict,
  "go-culprit": showCulprit,
  theme: toggleTheme,
  "panel-toggle": togglePanel,
  "help-open": KEYS["?"],
});
element("go-culprit").hidden = culprit === null;
element("go-verdict").hidden = data.verdict_at === null;
listen(document, "pointerdown", (event) => {
  if (!element("lanes").contains(event.target)) element("lanes").open = false;
});

// -------------------------------------------------------------- the start

function buildSigns() {
  element("signs").replaceChildren();
  for (const [sign, , text] of Object.values(SIGNS)) element("signs").append(node("dt", sign), node("dd", text));
  const lines = [["⟶", "a message; dashed: a reply; ✗ at its end: lost"],
    ["⊸", "a message that is still under way, or a reply that nobody waited for any more"],
    ["▬", "an annotation with a duration"],
    ["▨", "a fault of the network, or of one host's connection, while it lasts"]];
  if (marks.length) lines.push(["○", "red: part of the verdict; blue: a call that led to the failure; amber: a finding or clue"]);
  if (locks.host.length) lines.push(["▬", "green: a clerk holds a lock; red: two hold it at the same time"]);
  if (data.holdings.length) lines.push(["▬", "a row for each shard; green: the group serves it; yellow: frozen"]);
  if (order) lines.push(["•", "an operation takes effect"]);
  if (culprit !== null) lines.push(["✗", "the culprit, which is the operation that is blamed for the failure"]);
  for (const [sign, text] of lines) element("signs").append(node("dt", sign), node("dd", text));
}

document.documentElement.classList.toggle("no-raft", !data.has_raft);
document.documentElement.classList.toggle("is-observed", data.is_observed);
element("not-leader").hidden = !data.roles.role.includes("N");
if (state.byEvents === null) [state.byEvents, shown.save] = [data.verdict_at !== null, Boolean(data.is_about_saves)];
buildFilters();
buildLaneList();
buildSigns();
buildCause();
if (hasStory) switchView(false); // the chart needs its size to choose what it shows first
showDetails(!hasStory);
filterMessages();
if (!data.is_live) state.cursor = data.verdict_at ?? 0;
view.span = data.span ?? [-END * 0.02, END * 1.02];
view.least = 100; // ns
spaceAxis();
fillLogs(); // the panels decide how high the chart is
fillFields();
fillCode();
startChart({
  layOut,
  draw: drawRun,
  drawOverview: drawWholeRun,
  overviewTitle: "whole run",
  glance: SECOND,
  anchor: () => state.cursor,
  onPoint: point,
  onClick: click,
  onLeave: leave,
  keys: KEYS,
});
keepSettings();
const isAtLink = !data.is_live && followLink();
if (data.is_live ? data.verdict_at !== null : !isAtLink) showVerdict();
if (hasStory && !isAtLink) openStory();
showPanel();
draw();
