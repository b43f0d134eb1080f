// The page's data and elements. Text gets into an element only as `textContent`, so it is never read as HTML.

const element = (id) => document.getElementById(id);

/** The `data` that `chart_page` was given. */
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

/** An element around other elements and texts. */
function around(name, ...children) {
  const made = node(name);
  made.append(...children);
  return made;
}

/** A description list of rows [term, text, the text's class]. */
const list = (rows) => around("dl", ...rows.flatMap(([term, ...text]) => [node("dt", term), node("dd", ...text)]));

let listening = new AbortController();

/** As `addEventListener`, until `stopListening`. */
function listen(target, type, action, options = {}) {
  target.addEventListener(type, action, { ...options, signal: listening.signal });
}

/** For a page that builds itself anew. */
function stopListening() {
  listening.abort();
  listening = new AbortController();
}

/** Takes { a button's id: what a click on it does }. */
function onClicks(actions) {
  for (const [id, action] of Object.entries(actions)) listen(element(id), "click", () => action());
}

/** Takes { key: what it does }. Keys are left to the browser in a field, in a dialog, and with Ctrl, Alt or Meta. */
function onKeys(actions) {
  listen(document, "keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey || !actions[event.key]) return;
    if (event.target.matches("select, input:not([type=checkbox])") || document.querySelector("dialog[open]")) return;
    event.preventDefault();
    actions[event.key](event);
  });
}

/** A function that has `act` run before the next frame: once, however often it is called until then. */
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
