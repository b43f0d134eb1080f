// The page's data and elements. Text gets into an element only as `textContent`, so it is never read as HTML.

const element = (id) => document.getElementById(id);

/** Decodes and returns the `data` that was passed to `chart_page`. */
async function pageData() {
  const letters = atob(element("data").textContent);
  const bytes = new Uint8Array(letters.length);
  for (let i = 0; i < letters.length; i++) bytes[i] = letters.charCodeAt(i);
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("deflate"));
  return JSON.parse(await new Response(stream).text());
}

function node(name, text = "", className = "") {
  const made = document.createElement(name);
  made.textContent = text;
  if (className) made.className = className;
  return made;
}

/** Creates an element that contains other elements and texts. */
function around(name, ...children) {
  const made = node(name);
  made.append(...children);
  return made;
}

/** Creates a <dl> from rows of [term, text, the text's class]. */
const list = (rows) => around("dl", ...rows.flatMap(([term, ...text]) => [node("dt", term), node("dd", ...text)]));

/** Scrolls `box` as little as shows `item`, if there is one. Unlike `scrollIntoView`, this never moves the page. */
function scrollWithin(box, item) {
  if (!item) return;
  const [outer, inner] = [box.getBoundingClientRect(), item.getBoundingClientRect()];
  const overhang = Math.max(0, Math.ceil(inner.bottom - outer.top - box.clientHeight));
  box.scrollTop += Math.min(overhang, Math.floor(inner.top - outer.top));
}

let listening = new AbortController();

/** Adds an event listener that `stopListening` can remove. */
function listen(target, type, action, options = {}) {
  target.addEventListener(type, action, { ...options, signal: listening.signal });
}

/** Removes all listeners that `listen` has added, so that a page can rebuild itself. */
function stopListening() {
  listening.abort();
  listening = new AbortController();
}

/** Registers click handlers, given as { button id: handler }. */
function onClicks(actions) {
  for (const [id, action] of Object.entries(actions)) listen(element(id), "click", () => action());
}

/** Whether a key may act as a shortcut. It may not in fields and dialogs, nor with Ctrl, Alt or Meta. */
function isShortcut({ ctrlKey, metaKey, altKey, target }) {
  if (ctrlKey || metaKey || altKey) return false;
  return !target.matches("select, input:not([type=checkbox])") && !document.querySelector("dialog[open]");
}

/** Registers shortcuts, given as { key: handler }. */
function onKeys(actions) {
  listen(document, "keydown", (event) => {
    if (!actions[event.key] || !isShortcut(event)) return;
    event.preventDefault();
    actions[event.key](event);
  });
}

/** Returns a function that schedules `act` for the next frame. Several calls before that frame run it only once. */
function oncePerFrame(act) {
  let waiting = false;
  return () => {
    if (waiting) return;
    waiting = true;
    requestAnimationFrame(() => {
      waiting = false;
      act();
    });
  };
}
