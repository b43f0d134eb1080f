// Sends the user's steps to the server, and shows each answer with the timeline's `showRun`.

const SIDES = [..."ABCDEFGHIJKLMNOPQRSTUVWXYZ"];
const USUAL_SIDES = 3; // a test may have made more
const TICK = 1e5; // ns; the story can stop only at multiples of this
const PLACES_IN_VIEW = 50;

let now = null; // the latest view
let isRunning = false;
let turn = Promise.resolve(); // requests are sent one after the other
let waiting = 0;

/** Sends an order. If `order` is a function, it makes the order once all earlier ones are answered. */
function ask(order) {
  document.body.setAttribute("aria-busy", String(++waiting > 0));
  turn = turn.then(() => send(typeof order === "function" ? order() : order))
    .finally(() => document.body.setAttribute("aria-busy", String(--waiting > 0)));
  return turn;
}

async function send(order) {
  let answer;
  try {
    const response = await fetch(location.pathname, { method: "POST", body: JSON.stringify(order) });
    answer = await response.json();
  } catch {
    answer = { error: "tester play does not answer; start it again, and open the address that it prints" };
  }
  element("said").textContent = answer.error ?? answer.said ?? "";
  element("said").className = answer.error ? "bad" : "";
  if (answer.view) showView(answer.view, order.do);
  return answer;
}

const stepOrder = (name, args = [], options = {}) => ({ do: "act", step: { name, args, options } });
const act = (...step) => ask(stepOrder(...step));

// -------------------------------------------------------------- showing

function showView(next, done) {
  const [from, to] = now?.verdict && view.knots ? [0, PLACES_IN_VIEW] : placesInView();
  const isNew = !now || done === "scene";
  const isAll = view.from <= view.span[0] + 1 && view.to >= view.span[1] - 1;
  now = next;
  Object.assign(state, { cursor: next.now, event: -1, kept: null, hovered: null, byEvents: state.byEvents ?? true });
  hideTip();
  document.querySelector("h1").textContent = document.title = next.title;
  element("verdict").textContent = next.verdict;
  element("clues").replaceChildren(...next.clues.map((clue) => node("p", clue)));
  element("caption").textContent = next.caption;
  element("narration").hidden = !next.caption && !next.ahead;
  element("next").hidden = !next.ahead || Boolean(next.verdict);
  showInstant();
  element("undo").disabled = !next.can_undo;
  element("steps").textContent = next.steps.join("\n");
  element("slow").setAttribute("aria-pressed", String(next.has_slow_timers));
  for (const id of ["key", "put", "get"]) element(id).hidden = next.work !== "store";
  element("command").hidden = !next.work;
  for (const id of ["run", "step", "leap"]) element(id).disabled = Boolean(next.verdict);
  if (isNew && next.caption) setLarge(true);
  refill(element("servers"), next.servers, serverRow);
  refill(element("flights"), next.flights, flightItem);
  showRun(next.run);
  if (next.verdict) return; // the timeline shows its cause
  const end = placeOfTime(view.span[1]);
  showPlaces(end - (view.knots && (isNew || isAll) ? Math.max(PLACES_IN_VIEW, isNew ? 0 : to - from) : to - from), end);
}

let instantCursor = null; // the cursor that the field of "Go back to" has last followed

/** Rounds down, so that going back to an event stops before it. */
function showInstant() {
  instantCursor = state.cursor;
  element("instant").value = seconds(Math.floor(state.cursor / TICK) * TICK, TICK);
}

/** Gives `parent` a child for each row. Unchanged children stay, so that a click on one is not lost. */
function refill(parent, rows, make) {
  const keys = rows.map((row) => JSON.stringify([row, now.work, sideCount()]));
  const stays = new Map([...parent.children].map((child) => [child.dataset.key, child]));
  const children = rows.map((row, nth) => stays.get(keys[nth]) ?? make(row));
  children.forEach((child, nth) => { child.dataset.key = keys[nth]; });
  for (const child of [...parent.children]) if (!children.includes(child)) child.remove();
  children.forEach((child, nth) => parent.children[nth] === child || parent.insertBefore(child, parent.children[nth]));
}

const button = (text, onclick, more = {}) => Object.assign(node("button", text), { type: "button", onclick, ...more });

const sideCount = () => Math.max(USUAL_SIDES, ...now.servers.map(({ side }) => side + 1));

function serverRow({ name, title, role, term, is_up: isUp, is_paused: isPaused, side }) {
  const idle = { disabled: !isUp || isPaused };
  const letters = SIDES.slice(0, sideCount()).map((letter, number) => new Option(letter, number, false, number === side));
  const sides = Object.assign(around("select", ...letters), { title: "its side of a partition" });
  sides.ariaLabel = `side of server ${name}`;
  sides.onchange = () => {
    const chosenSide = Number(sides.value);
    sides.value = side; // until the answer confirms the choice
    ask(() => partitionOrder(name, chosenSide));
  };
  const buttons = [
    button("timer", () => act("fire_timer", [name]), { ...idle, title: "its next timer fires now" }),
    ...(now.work === "raft" ? [button("submit", () => act("submit", [name, nextCommand()]), idle)] : []),
    button(isUp ? "crash" : "restart", () => act(isUp ? "crash" : "restart", [name])),
    button(isPaused ? "resume" : "pause", () => act(isPaused ? "resume" : "pause", [name]), { disabled: !isUp }),
  ];
  const chip = node("span", isUp ? (role ? `${role}${term ?? ""}` : "up") : "-", `chip chip-${isUp ? role : "down"}`);
  const row = around("tr", node("td", title), around("td", chip), around("td", ...buttons, sides));
  row.dataset.server = name;
  return row;
}

/** Returns the order that moves one server to another side. Empty sides are sent too, so that all keep their letters. */
function partitionOrder(movedName, chosenSide) {
  const sides = [];
  for (const server of now.servers) (sides[server.name === movedName ? chosenSide : server.side] ??= []).push(server.name);
  if (sides.filter(Boolean).length === 1) return stepOrder("heal");
  return stepOrder("partition", Array.from(sides, (side) => side ?? []));
}

/** Returns the text of the command field, and advances a single letter there to the next one: a, b, c, … */
function nextCommand() {
  const { value } = element("command");
  if (/^[a-y]$/.test(value)) element("command").value = String.fromCharCode(value.charCodeAt(0) + 1);
  return value;
}

function flightItem({ kind, source, to, nth, label, is_held: isHeld, may_double: mayDouble }) {
  const does = (name, disabled = false) =>
    button(name, () => act(name, [kind, source], nth ? { to, nth } : { to }), { disabled });
  const text = Object.assign(node("span", `${source} → ${to}  ${label}`), { title: `${kind}: ${label}` });
  const item = around("li", text, does("hold", isHeld), does("deliver"), does("drop"), does("double", !mayDouble));
  item.classList.toggle("held", isHeld);
  return item;
}

function setLarge(isLarge) {
  document.body.classList.toggle("large", isLarge);
  element("large").setAttribute("aria-pressed", String(isLarge));
}

// -------------------------------------------------------------- time

function setRunning(goes) {
  isRunning = goes;
  element("run").textContent = goes ? "Pause" : "▶ Run";
}

async function run() {
  setRunning(!isRunning);
  const FRAME = 80; // ms
  for (let continues = false; isRunning && !run.isBusy; continues = true) {
    run.isBusy = true;
    const frame = new Promise((resolve) => setTimeout(resolve, FRAME));
    const answer = await ask({ do: "advance", seconds: (FRAME / 1000) * element("speed").value, continues });
    if (!answer.goes_on) setRunning(false);
    await frame;
    run.isBusy = false;
  }
}

const paused = (order) => () => {
  setRunning(false);
  ask(typeof order === "function" ? order() : order); // a field is read at once, because an answer may overwrite it
};

const CLICKS = {
  run,
  step: paused({ do: "event" }),
  leap: paused({ do: "advance", seconds: 0.05 }),
  next: paused({ do: "caption" }),
  undo: paused({ do: "undo" }),
  reload: paused({ do: "reload" }),
  large: () => setLarge(!document.body.classList.contains("large")) || ask({ do: "look" }),
  put: () => act("put", [element("key").value, nextCommand()]),
  get: () => act("get", [element("key").value]),
  heal: () => act("heal"),
  slow: () => act("slow_timers", now.has_slow_timers ? [false] : []),
};
for (const [id, action] of Object.entries(CLICKS)) element(id).addEventListener("click", action);

// The first click may turn "crash" into "restart", or move another message's "drop" under the pointer. Only the
// buttons that let time pass are meant to be clicked in quick succession.
document.addEventListener("click", (event) => {
  if (event.detail < 2 || !event.target.closest(":is(#transport, #narration, #hands) button:not(#step, #leap)")) return;
  event.preventDefault();
  event.stopPropagation();
}, { capture: true });

const FORMS = {
  past: paused(() => ({ do: "back", seconds: Number(element("instant").value) })),
  saving: paused(() => ({ do: "save", name: element("test-name").value })),
  work: () => {},
};
for (const [id, action] of Object.entries(FORMS)) {
  element(id).addEventListener("submit", (event) => {
    event.preventDefault();
    action();
  });
}

element("scene").addEventListener("change", ({ target }) => {
  const name = target.value;
  target.value = "?";
  target.blur();
  setRunning(false);
  if (!now?.can_undo || confirm("Start over and discard all your steps?")) ask({ do: "scene", name });
});
// These run after the timeline's own listeners, any of which may have moved the cursor.
for (const type of ["click", "keydown"]) {
  window.addEventListener(type, () => now && state.cursor !== instantCursor && showInstant());
}
document.addEventListener("keydown", (event) => {
  const id = { " ": "run", ".": "step", ",": "leap", u: "undo", Enter: "next" }[event.key];
  if (!id || !isShortcut(event)) return;
  const pressesFocused = id === "run" || id === "next";
  if (pressesFocused && event.target.matches("button, input, summary")) return;
  event.preventDefault();
  if (event.repeat && id !== "step" && id !== "leap") return;
  element(id).click();
});

element("panel").prepend(element("hands"));
keepInAddress("speed", () => element("speed").value, (text) => {
  for (const option of element("speed").options) if (option.value === text) option.selected = true;
});
await ask({ do: "look" });
keepSwitchInAddress("projector", () => document.body.classList.contains("large"), CLICKS.large);
