// What the page keeps in its address: the place in the chart, and the reader's settings.

function placeFields() {
  // An address that names a place opens the chart. A live page always opens at its present.
  if (isStoryShown() || data.is_live) return [];
  const fields = [["t", tidy(seconds(state.cursor))]];
  const clerk = hosts[state.lane]?.match(/^c(\d+)$/);
  if (state.lane >= 0) fields.push(clerk ? ["clerk", clerk[1]] : ["server", hosts[state.lane]]);
  if (state.byEvents) fields.push(["axis", "events"]);
  const size = state.byEvents ? 1e4 : view.to - view.from;
  fields.push(["from", tidy(seconds(view.from, size / 1e4))], ["to", tidy(seconds(view.to, size / 1e4))]);
  if (state.event >= 0) fields.push(["event", state.event]);
  if (state.field) fields.push(["field", state.field.name], ["of", hosts[state.field.host]]);
  return fields;
}

/** Goes to the place that the URL's fragment names. Returns false if it names none. */
function followLink() {
  const link = addressFields();
  const number = (name) => {
    const value = Number.parseFloat(link.get(name));
    return Number.isFinite(value) ? Math.round(value * SECOND) : null;
  };
  const time = number("t");
  const [from, to] = [number("from"), number("to")];
  if (time === null && from === null && !link.has("server") && !link.has("clerk")) return false;
  showChart();
  const host = link.has("server") ? link.get("server") : link.has("clerk") ? `c${link.get("clerk")}` : "";
  choose(hosts.indexOf(host));
  if (time !== null || from !== null) state.byEvents = link.get("axis") === "events";
  spaceAxis();
  if (from !== null && to !== null && to > from) [view.from, view.to] = [from, to];
  else if (time !== null) [view.from, view.to] = [time - SECOND / 10, time + SECOND / 10];
  else showVerdict();
  moveCursor(time ?? data.verdict_at ?? 0);
  restoreSelection(link);
  keepInView(state.lane, ...guiltyHosts);
  reveal((view.from + view.to) / 2);
  return true;
}

/** The page may have been written again for another run, which lacks the event or the field. */
function restoreSelection(link) {
  const event = Number.parseInt(link.get("event"), 10);
  state.event = events.at[event] === state.cursor ? event : -1;
  state.kept = state.event < 0 ? null : thingOf(event);
  const field = { host: hosts.indexOf(link.get("of")), name: link.get("field") };
  state.field = histories[field.host]?.has(field.name) ? field : null;
}

function keepSettings() {
  const filters = Object.keys(shown);
  keepInAddress("hide", () => filters.filter((filter) => !shown[filter]).join(), (text) => {
    for (const filter of filters) if (shown[filter] === text.split(",").includes(filter)) toggle(filter);
  });
  keepInAddress("hide-lanes", () => hosts.filter((_, host) => hiddenHosts.has(host)).join(), (text) => {
    hosts.forEach((name, host) => showLane(host, !text.split(",").includes(name)));
  });
  keepInAddress("search", () => element("search").value, (text) => {
    element("search").value = text;
    find(text);
  });
  keepSwitchInAddress("details", () => !isChartAlone(), () => showDetails(isChartAlone()));
  keepSwitchInAddress("panel", () => !document.querySelector("main.wide"), togglePanel);
  keepSwitchInAddress("code", () => !document.querySelector("body.no-insides"), toggleInsides);
  if (data.is_live) {
    keepSwitchInAddress("by-events", () => state.byEvents, toggleAxis);
  } else {
    keepInAddress("call", () => String(chosenStop?.number ?? ""), (text) => {
      chosenStop = linkNumbered(text) ?? chosenStop;
    });
  }
  address.place = placeFields;
  listen(window, "hashchange", followLink);
}
