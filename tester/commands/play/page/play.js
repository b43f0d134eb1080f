// Sends the user's steps to the server, and shows each answer with the timeline's `showRun`.

const SIDES = [..."ABCDEFGHIJKLMNOPQRSTUVWXYZ"];
const USUAL_SIDES = 3; // a test may have made more
const TICK = 1e5; // ns; the story can stop only at multiples of this
const PLACES_IN_VIEW = 50;

let now = null; // the latest view
let currentRun = null; // stands for the latest press of Run, until time stops
let turn = Promise.resolve(); // requests are sent one after the other
let waiting = 0; // all orders without an answer
let waitingActions = 0; // those that are not frames of Run
let released = Promise.resolve(); // is pending while a button is held down

// Each action is queued, and either takes effect or is answered with the reason why it does not. The page itself
// ignores no click: its view may be out of date, so a button that looks disabled still asks the server.

/**
 * Queues an action of the user. If `order` is a function, it makes the order once all earlier ones are answered, and
 * throws if the action has become impossible.
 */
async function ask(order) {
  if (!waitingActions) element("said").replaceChildren(); // the user has had a chance to see these answers
  waitingActions++;
  await enqueue(order);
  waitingActions--;
  showWaiting();
}

/** Returns the answer to `order`. The promise is never rejected, since that would cancel all later orders. */
function enqueue(order) {
  waiting++;
  showWaiting();
  turn = turn.then(() => send(typeof order === "function" ? order() : order))
    .catch((error) => ({ error: error.message }))
    .then((answer) => {
      if (answer.error) element("said").append(node("p", answer.error, "bad"));
      if (answer.said) element("said").append(node("p", answer.said));
      waiting--;
      showWaiting();
      return answer;
    });
  return turn;
}

async function send(order) {
  const response = await fetch(location.pathname, { method: "POST", body: JSON.stringify(order) }).catch(() => null);
  if (!response || response.status === 403) {
    throw new Error("tester play does not answer; start it again, and open the address that it prints");
  }
  if (!response.ok) throw new Error(`tester play has refused this action: ${response.statusText}`);
  const answer = await response.json();
  await released;
  if (answer.view) showView(answer.view, order.do);
  return answer;
}

function showWaiting() {
  document.body.setAttribute("aria-busy", String(waiting > 0));
  element("waiting").textContent = waitingActions > 1 ? `working on ${waitingActions} actions…` : "working…";
}

// A browser drops a click if its button is moved or replaced between the press and the release.
document.addEventListener("pointerdown", (event) => {
  if (event.button !== 0 || !event.target.closest("button")) return;
  released = new Promise((resolve) => {
    const listening = new AbortController();
    const release = () => {
      listening.abort();
      setTimeout(resolve); // after the click
    };
    for (const type of ["pointerup", "pointercancel", "contextmenu"]) {
      window.addEventListener(type, release, { signal: listening.signal });
    }
  });
});

const stepOrder = (name, args = [], options = {}) => ({ do: "act", step: { name, args, options } });
const act = (...step) => ask(stepOrder(...step));

// -------------------------------------------------------------- showing

function showView(next, done) {
  const [from, to] = now?.verdict && view.knots ? [0, PLACES_IN_VIEW] : placesInView();
  const isNew = !now || done === "scene";
  const isAll = view.from <= view.span[0] + 1 && view.to >= view.span[1] - 1;
  const hasStopped = Boolean(next.verdict) || next.is_halted;
  now = next;
  Object.assign(state, { cursor: next.now, event: -1, kept: null, hovered: null, byEvents: state.byEvents ?? true });
  hideTip();
  document.querySelector("h1").textContent = document.title = next.title;
  element("verdict").textContent = next.verdict;
  element("clues").replaceChildren(...next.clues.map((clue) => node("p", clue)));
  element("troubles").replaceChildren(...next.troubles.map((trouble) => node("p", trouble)));
  element("halt").hidden = !next.is_halted;
  element("caption").textContent = next.caption;
  element("narration").hidden = !next.caption && !next.ahead;
  element("next").hidden = !next.ahead || hasStopped;
  if (isInstantTyped) instantCursor = state.cursor;
  else showInstant();
  element("undo").ariaDisabled = !next.can_undo;
  element("setbacks").textContent = next.setbacks.join("\n");
  element("steps").textContent = next.steps.join("\n");
  element("slow").setAttribute("aria-pressed", String(next.has_slow_timers));
  for (const id of ["key", "put", "get"]) element(id).hidden = next.work !== "store";
  element("command").hidden = !next.work;
  for (const id of ["run", "step", "leap"]) element(id).ariaDisabled = hasStopped;
  if (isNew && next.caption) setLarge(true);
  refill(element("servers"), next.servers.map(({ name, title }) => ({ name, title })), serverRow);
  next.servers.forEach((server, nth) => element("servers").children[nth].show(server));
  refill(element("flights"), next.flights, flightItem);
  showRun(next.run);
  if (next.verdict) return; // the timeline shows its cause
  const end = placeOfTime(view.span[1]);
  showPlaces(end - (view.knots && (isNew || isAll) ? Math.max(PLACES_IN_VIEW, isNew ? 0 : to - from) : to - from), end);
}

let instantCursor = null; // the cursor that the field of "Go back to" has last followed
let isInstantTyped = false; // an answer must not overwrite a time that the user is about to go back to

/** Rounds down, so that going back to an event stops before it. */
function showInstant() {
  instantCursor = state.cursor;
  isInstantTyped = false;
  element("instant").value = seconds(Math.floor(state.cursor / TICK) * TICK, TICK);
}

/** Gives `parent` a child for each row. Unchanged children stay, so that they keep the keyboard's focus. */
function refill(parent, rows, make) {
  const keys = rows.map((row) => JSON.stringify(row));
  const stays = new Map([...parent.children].map((child) => [child.dataset.key, child]));
  const children = rows.map((row, nth) => stays.get(keys[nth]) ?? make(row));
  children.forEach((child, nth) => { child.dataset.key = keys[nth]; });
  for (const child of [...parent.children]) if (!children.includes(child)) child.remove();
  children.forEach((child, nth) => parent.children[nth] === child || parent.insertBefore(child, parent.children[nth]));
}

const button = (text, onclick, more = {}) => Object.assign(node("button", text), { type: "button", onclick, ...more });

const sideCount = () => Math.max(USUAL_SIDES, ...now.servers.map(({ side }) => side + 1));

/** Returns a server's row. Its method `show` updates it in place, so that an open menu stays open while time runs. */
function serverRow({ name, title }) {
  const chip = node("span");
  const timer = button("timer", () => act("fire_timer", [name]), { title: "its next timer fires now" });
  const submit = button("submit", () => act("submit", [name, nextCommand()]));
  // These two do what their label says at the time of the click.
  const crash = button("crash", () => act(crash.textContent, [name]));
  const pause = button("pause", () => act(pause.textContent, [name]));
  const sides = Object.assign(node("select"), { title: "its side of a partition", ariaLabel: `side of server ${name}` });
  sides.onchange = () => {
    const chosenSide = Number(sides.value);
    ask(() => partitionOrder(name, chosenSide));
  };
  const row = around("tr", node("td", title), around("td", chip), around("td", timer, submit, crash, pause, sides));
  row.dataset.server = name;
  row.show = ({ role, term, is_up: isUp, is_paused: isPaused, side }) => {
    chip.textContent = isUp ? (role ? `${role}${term ?? ""}` : "up") : "-";
    chip.className = `chip chip-${isUp ? role : "down"}`;
    timer.ariaDisabled = submit.ariaDisabled = !isUp || isPaused;
    submit.hidden = now.work !== "raft";
    crash.textContent = isUp ? "crash" : "restart";
    pause.textContent = isPaused ? "resume" : "pause";
    pause.ariaDisabled = !isUp;
    if (sides.length !== sideCount()) {
      sides.replaceChildren(...SIDES.slice(0, sideCount()).map((letter, number) => new Option(letter, number)));
    }
    if (sides.selectedIndex !== side) sides.selectedIndex = side;
  };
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

function flightItem(flight) {
  const { kind, source, to, label, is_held: isHeld, may_double: mayDouble } = flight;
  const does = (name, ariaDisabled = false) => button(name, () => ask(() => flightOrder(name, flight)), { ariaDisabled });
  const text = Object.assign(node("span", `${source} → ${to}  ${label}`), { title: `${kind}: ${label}` });
  const item = around("li", text, does("hold", isHeld), does("deliver"), does("drop"), does("double", !mayDouble));
  item.classList.toggle("held", isHeld);
  return item;
}

/** Returns the order for the message that was clicked. Steps count messages, and earlier actions may have changed that. */
function flightOrder(name, clicked) {
  const identity = ({ message, kind, source, to }) => JSON.stringify([message, kind, source, to]);
  const copies = now.flights.filter((each) => identity(each) === identity(clicked));
  const flight = copies.find((copy) => copy.is_held === clicked.is_held) ?? copies[0];
  const message = `the message ${clicked.source} → ${clicked.to} ${clicked.label}`;
  if (!flight) throw new Error(`cannot ${name} ${message}, which is no longer in flight`);
  if (name === "hold" && flight.is_held) throw new Error(`${message} is already held`);
  const { kind, source, to, nth } = flight;
  return stepOrder(name, [kind, source], nth ? { to, nth } : { to });
}

function setLarge(isLarge) {
  document.body.classList.toggle("large", isLarge);
  element("large").setAttribute("aria-pressed", String(isLarge));
}

// -------------------------------------------------------------- time

function setRunning(goes) {
  currentRun = goes ? {} : null;
  element("run").textContent = goes ? "Pause" : "▶ Run";
}

async function run() {
  setRunning(!currentRun);
  const FRAME = 80; // ms
  const thisRun = currentRun;
  if (thisRun && !waitingActions) element("said").replaceChildren();
  for (let continues = false; thisRun && thisRun === currentRun; continues = true) {
    const frame = new Promise((resolve) => setTimeout(resolve, FRAME));
    const answer = await enqueue({ do: "advance", seconds: (FRAME / 1000) * element("speed").value, continues });
    if (!answer.goes_on && thisRun === currentRun) setRunning(false);
    await frame;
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
  "run-on": paused({ do: "run on" }),
  large: () => setLarge(!document.body.classList.contains("large")) || ask({ do: "look" }),
  put: () => act("put", [element("key").value, nextCommand()]),
  get: () => act("get", [element("key").value]),
  heal: () => act("heal"),
  slow: () => ask(() => stepOrder("slow_timers", now.has_slow_timers ? [false] : [])),
};
for (const [id, action] of Object.entries(CLICKS)) element(id).addEventListener("click", action);

const FORMS = {
  past: paused(() => {
    isInstantTyped = false;
    return { do: "back", seconds: Number(element("instant").value) };
  }),
  saving: paused(() => ({ do: "save", name: element("test-name").value })),
  work: () => {},
};
for (const [id, action] of Object.entries(FORMS)) {
  element(id).addEventListener("submit", (event) => {
    event.preventDefault();
    action();
  });
}

element("instant").addEventListener("input", () => { isInstantTyped = true; });
element("scene").addEventListener("change", ({ target }) => {
  const name = target.value;
  target.value = "?";
  target.blur();
  setRunning(false);
  const hasSteps = now?.can_undo || waiting > 0;
  if (!hasSteps || confirm("Start over and discard all your steps?")) ask({ do: "scene", name });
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

document.querySelector("h1").after(element("waiting"));
document.querySelector("main").prepend(element("notes"));
element("narration").after(element("outcome"));
element("panel").prepend(element("hands"));
keepInAddress("speed", () => element("speed").value, (text) => {
  for (const option of element("speed").options) if (option.value === text) option.selected = true;
});
await ask({ do: "look" });
keepSwitchInAddress("projector", () => document.body.classList.contains("large"), CLICKS.large);
