// The fields of the code under test at the cursor, and the source of the line that made a value or an event.

const code = data.code ?? { changes: [], origins: {}, texts: [] };
const [AT, HOST, FIELD, VALUE, ITEMS, PLACE] = [0, 1, 2, 3, 4, 5]; // the columns of a change
const TURN = SECOND / 2000; // changes that are closer than this count as one turn of their host

/** For each host: field -> its changes, in order. A host that stops changes all its fields to nothing. */
const histories = hosts.map(() => new Map());
const changeTimes = hosts.map(() => []);
for (const change of code.changes) {
  const [fields, name] = [histories[change[HOST]], code.texts[change[FIELD]]];
  if (name && !fields.has(name)) fields.set(name, []);
  for (const history of name ? [fields.get(name)] : fields.values()) history.push(change);
  changeTimes[change[HOST]].push(change[AT]);
}

/** The position in a field's history of its last change up to the cursor; -1 if there is none. */
const latestIn = (history) => firstWhere(history.length, (i) => history[i][AT] > state.cursor) - 1;

/** When the last turn began in which `host` changed anything, up to the cursor. */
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
  const columns = having.includes(state.lane) ? [state.lane] : having;
  const since = columns.map(lastTurn);
  const parts = new Map(); // a class -> the rows of its fields
  for (const name of new Set(columns.flatMap((host) => [...histories[host].keys()]))) {
    const cells = columns.map((host, nth) => valueCell(host, name, since[nth]));
    const [part, attribute] = [name.slice(0, name.lastIndexOf(".")), name.slice(name.lastIndexOf(".") + 1)];
    if (!cells.some((each) => each.firstChild)) continue;
    if (!parts.has(part)) parts.set(part, [Object.assign(around("tr", node("th", part)), { className: "part" })]);
    parts.get(part).push(around("tr", node("th", attribute), ...cells));
  }
  element("fields").className = columns.length === 1 ? "single" : "";
  element("fields").replaceChildren(
    around("thead", around("tr", node("th"), ...columns.map((host) => node("th", hostName(host))))),
    around("tbody", ...[...parts.values()].flat()),
  );
  element("fields-of").textContent = state.cursor < code.begin
    ? `are recorded from ${seconds(code.begin, 1e6)} s on`
    : "yellow: just changed; click for the line";
}

listen(element("fields"), "click", ({ target: { dataset } }) => {
  if (!dataset.field) return;
  state.field = { host: Number(dataset.host), name: dataset.field };
  showPanel();
});

// -------------------------------------------------------------- source

const eventsBehind = data.behind.map((order) => events.order.lastIndexOf(order)).filter((event) => event >= 0);

/** The number in the journal of the event that made a thing. */
const orderOf = ({ type, row }) => ({ message: messages.order, note: notes.order, call: calls.endOrder })[type]?.[row];

const choice = (text, onclick, title = "") => Object.assign(node("button", text), { type: "button", onclick, title });

/** What the reader has asked about: [its description, its place or null, buttons]. */
function asked() {
  const history = state.field && histories[state.field.host]?.get(state.field.name);
  const nth = history ? latestIn(history) : -1;
  if (nth >= 0) {
    const change = history[nth];
    const what = code.texts[change[ITEMS]] || `${state.field.name} = ${code.texts[change[VALUE]] ?? "nothing"}`;
    const others = [
      ["◂ change before", history.findLast((each) => each[AT] < change[AT])], ["change after ▸", history[nth + 1]],
    ];
    const buttons = others.filter(([, other]) => other).map(([text, other]) => choice(text, () => {
      moveCursor(other[AT]);
      reveal(state.cursor);
    }));
    return [`${hostName(state.field.host)} at ${seconds(change[AT], 1000)} s: ${what}`, change[PLACE], buttons];
  }
  const thing = state.kept ?? (eventsBehind.length ? thingOf(eventsBehind.at(-1)) : null);
  const event = thing && orderOf(thing) in code.origins ? events.order.lastIndexOf(orderOf(thing)) : -1;
  const buttons = eventsBehind.map((each) =>
    choice(`${hosts[events.host[each]]} ${eventText(each).slice(0, 26)}`, () => goTo(each), "behind the verdict"));
  if (event < 0) return ["click on a value, a message, a save or an apply", null, buttons];
  const what = `${hostName(events.host[event])} at ${seconds(events.at[event], 1000)} s ${eventText(event)}`;
  return [what, code.origins[orderOf(thing)], buttons];
}

function fillCode() {
  element("code-section").hidden = !data.code;
  if (element("code-section").offsetParent === null) return;
  const [what, place, buttons] = asked();
  const [thread, ...stack] = code.places[place] ?? [];
  const frames = stack.map((site, nth) => {
    const [file, line, name] = code.sites[site];
    const button = choice(nth ? `called by ${name}` : `${file}:${line} in ${name}`, () => {
      for (const each of frames) each.setAttribute("aria-pressed", String(each === button));
      showSource(file, line);
    }, `${file}:${line}`);
    return button;
  });
  element("code-of").textContent = `${what.slice(0, 160)}${stack.length ? `, in thread ${thread}` : ""}`;
  element("code-choices").replaceChildren(...frames.slice(0, 1), ...buttons, ...frames.slice(1));
  element("code").replaceChildren();
  frames[0]?.click();
}

const SOURCE_AROUND = 40; // lines

function showSource(file, line) {
  const first = Math.max(1, line - SOURCE_AROUND);
  const lines = code.sources[file].split(/\r?\n/).slice(first - 1, line + SOURCE_AROUND);
  const items = lines.map((text, nth) => around("li", node("b", first + nth), text));
  const [list, here] = [element("code"), items[line - first]];
  list.replaceChildren(...items);
  if (!here) return;
  here.className = "here";
  list.scrollTop = here.offsetTop - list.offsetTop - list.clientHeight * 0.6;
}
