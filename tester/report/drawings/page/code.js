// Shows the fields of the code under test at the cursor, and the source line behind a value or an event.

const code = data.code ?? { changes: [], origins: {}, texts: [], places: [], sources: {} };
const sources = { ...code.sources, ...cause.sources };
const [AT, HOST, FIELD, VALUE, ITEMS, PLACE] = [0, 1, 2, 3, 4, 5]; // the columns of a change
const TURN = SECOND / 2000; // changes that are closer than this count as one turn of their host

/** For each host, a map from each field to its changes, in order. When a host stops, all its fields are cleared. */
const histories = hosts.map(() => new Map());
const changeTimes = hosts.map(() => []);
for (const change of code.changes) {
  const [fields, name] = [histories[change[HOST]], code.texts[change[FIELD]]];
  if (name && !fields.has(name)) fields.set(name, []);
  for (const history of name ? [fields.get(name)] : fields.values()) history.push(change);
  changeTimes[change[HOST]].push(change[AT]);
}

/** Returns the index of the last change up to the cursor in a field's history, or -1. */
const latestIn = (history) => firstWhere(history.length, (i) => history[i][AT] > state.cursor) - 1;

/** Returns the start time of the last burst of changes on `host`, up to the cursor. */
function lastTurn(host) {
  const times = changeTimes[host];
  let i = lastUpTo(times, state.cursor);
  while (i > 0 && times[i] - times[i - 1] < TURN) i--;
  return i < 0 ? Infinity : times[i];
}

// -------------------------------------------------------------- fields

function valueCell(host, name, since) {
  const history = histories[host].get(name) ?? [];
  const change = history[latestIn(history)];
  if (!change || change[VALUE] < 0) return node("td");
  const button = node("button", code.texts[change[VALUE]], change[AT] >= since ? "changed" : "");
  button.title = `${code.texts[change[VALUE]]}\nsince ${at(change[AT])}`;
  Object.assign(button.dataset, { host, field: name });
  button.setAttribute("aria-pressed", String(state.field?.host === host && state.field.name === name));
  return around("td", button);
}

function fillFields() {
  element("fields-section").hidden = !code.changes.length;
  if (element("fields-section").offsetParent === null) return;
  const having = [...hosts.keys()].filter((host) => histories[host].size && !hiddenHosts.has(host));
  having.sort((a, b) => (hosts[b] === chosenStop?.host) - (hosts[a] === chosenStop?.host)); // the link's host first
  const columns = having.includes(state.lane) ? [state.lane] : having;
  const since = columns.map(lastTurn);
  const parts = new Map(); // a class -> the rows of its fields
  for (const name of new Set(columns.flatMap((host) => [...histories[host].keys()]))) {
    const cells = columns.map((host, nth) => valueCell(host, name, since[nth]));
    const [part, attribute] = [name.slice(0, name.lastIndexOf(".")), name.slice(name.lastIndexOf(".") + 1)];
    if (!cells.some((td) => td.firstChild)) continue;
    if (!parts.has(part)) parts.set(part, [Object.assign(around("tr", node("th", part)), { className: "part" })]);
    parts.get(part).push(around("tr", node("th", attribute), ...cells));
  }
  element("fields").className = columns.length === 1 ? "single" : "";
  element("fields").replaceChildren(
    around("thead", around("tr", node("th"), ...columns.map((host) => node("th", hostName(host))))),
    around("tbody", ...[...parts.values()].flat()),
  );
  element("fields-of").textContent = fieldsHint();
}

function fieldsHint() {
  if (state.cursor < code.begin) return `are recorded from ${seconds(code.begin, 1e6)} s on`;
  if (code.end && state.cursor > code.end) return `as at ${seconds(code.end, 1e6)} s, where the recording ends`;
  return "yellow: just changed; click for the line";
}

listen(element("fields"), "click", ({ target: { dataset } }) => {
  if (!dataset.field) return;
  state.field = { host: Number(dataset.host), name: dataset.field };
  showPanel();
});

// -------------------------------------------------------------- source

/** Returns the journal's number of the event that created a message or a note, or that ended a call. */
const orderOf = ({ type, row }) => ({ message: messages.order, note: notes.order, call: calls.endOrder })[type]?.[row];

const choice = (text, onclick, title = "") => Object.assign(node("button", text), { type: "button", onclick, title });

/** Returns [description, place in the code or null, buttons] for the selected field or event. */
function asked() {
  const history = state.field && histories[state.field.host]?.get(state.field.name);
  const nth = history ? latestIn(history) : -1;
  if (nth >= 0) {
    const change = history[nth];
    const what = code.texts[change[ITEMS]] || `${state.field.name} = ${code.texts[change[VALUE]] ?? "nothing"}`;
    const others = [
      ["◂ change before", history.findLast((other) => other[AT] < change[AT])], ["change after ▸", history[nth + 1]],
    ];
    const buttons = others.filter(([, other]) => other).map(([text, other]) => choice(text, () => {
      moveCursor(other[AT]);
      reveal(state.cursor);
    }));
    return [`${hostName(state.field.host)} at ${seconds(change[AT], 1000)} s: ${what}`, change[PLACE], buttons];
  }
  const lastNamed = marks.findLast((mark) => mark.kind === "named");
  const thing = state.kept ?? (lastNamed ? thingOf(lastNamed.event) : null);
  const event = thing && orderOf(thing) in code.origins ? events.order.lastIndexOf(orderOf(thing)) : -1;
  if (event < 0) return ["click on a value, a message, a save or an apply", null, []];
  const what = `${hostName(events.host[event])} at ${seconds(events.at[event], 1000)} s ${eventText(event)}`;
  return [what, code.origins[orderOf(thing)], []];
}

function fillCode() {
  element("code-section").hidden = !data.code && !cause.chain.length;
  if (element("code-section").offsetParent === null) return;
  if (shownStop()) return void showStop(shownStop());
  const [what, place, buttons] = asked();
  const [thread, ...stack] = code.places[place] ?? [];
  const frames = stack.map((site, nth) => {
    const [file, line, name] = code.sites[site];
    const button = choice(nth ? `called by ${name}` : `${file}:${line} in ${name}`, () => {
      for (const frame of frames) frame.setAttribute("aria-pressed", String(frame === button));
      showSource({ file, first: line, last: line });
    }, `${file}:${line}`);
    return button;
  });
  element("code-of").textContent = `${what.slice(0, 160)}${stack.length ? `, in thread ${thread}` : ""}`;
  element("code-choices").replaceChildren(...frames.slice(0, 1), ...buttons, ...frames.slice(1));
  element("code").replaceChildren();
  frames[0]?.click();
}

function showStop(stop) {
  const files = [...new Set(stop.lines.map(({ file }) => file))].join(", ");
  element("code-of").textContent = stopText(stop);
  element("code-choices").replaceChildren(node("b", stop.function), files && ` in ${files}`);
  if (!cause.chain.includes(stop)) return showSource(stop.lines[0]);
  element("code").replaceChildren(...stop.lines.map((line) => {
    const row = Object.assign(sourceLine(line.first, line.text), { className: "here", title: line.file });
    if (line.outcome) row.append(node("mark", line.outcome));
    if (line.file in sources) row.firstChild.replaceChildren(choice(line.first, () => showSource(line)));
    return row;
  }));
  const markedLine = element("code").children[stop.marked];
  markedLine?.classList.add("marked");
  element("code").scrollTop = 0;
  scrollWithin(element("code"), markedLine);
}

const SOURCE_AROUND = 40; // lines

const sourceLine = (number, text) => around("li", node("b", number), text);

/** Shows the source around a statement, and highlights the statement. */
function showSource({ file, first, last }) {
  const [list, start] = [element("code"), Math.max(1, first - SOURCE_AROUND)];
  const lines = sources[file]?.split(/\r?\n/).slice(start - 1, last + SOURCE_AROUND) ?? [];
  list.replaceChildren(...lines.map((text, nth) => sourceLine(start + nth, text)));
  const here = [...list.children].slice(first - start, last - start + 1);
  for (const item of here) item.className = "here";
  if (here.length) list.scrollTop = here[0].offsetTop - list.offsetTop - list.clientHeight * 0.5;
}
