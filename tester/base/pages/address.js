// Keeps the reader's settings in the page's address, so that a reload or a link shows the same view.

const addressFields = () => new URLSearchParams(location.hash.slice(1));
const firstFields = addressFields();

const address = {
  settings: new Map(), // name -> { read, write, usual }
  place: () => [], // returns [name, text] pairs that precede the settings; the page reads them back itself
  timer: 0,
};

/**
 * Keeps a setting in the address while it differs from its present value, and restores it if the page was opened with
 * it. `read()` returns the setting as text. `write(text)` changes it, and must tolerate any text.
 * A page that rebuilds itself calls this again, which only replaces the two functions.
 */
function keepInAddress(name, read, write) {
  const known = address.settings.get(name);
  address.settings.set(name, { read, write, usual: known?.usual ?? read() });
  if (!known && firstFields.has(name)) write(firstFields.get(name));
}

function keepSwitchInAddress(name, isOn, toggle) {
  keepInAddress(name, () => (isOn() ? "on" : "off"), (text) => (text === "on") !== isOn() && toggle());
}

function writeAddress() {
  const fields = new URLSearchParams(address.place());
  for (const [name, { read, usual }] of address.settings) if (read() !== usual) fields.set(name, read());
  const text = String(fields).replaceAll("%2C", ",");
  if (text !== location.hash.slice(1)) history.replaceState(null, "", text ? `#${text}` : location.href.split("#")[0]);
}

/** Waits until the view is at rest, because browsers limit how often a page may change its address. */
function writeAddressSoon() {
  clearTimeout(address.timer);
  address.timer = setTimeout(writeAddress, 150);
}

// The window's listeners run after those of the controls.
for (const type of ["click", "change", "keyup"]) window.addEventListener(type, writeAddress);
window.addEventListener("input", writeAddressSoon);
window.addEventListener("hashchange", () => {
  for (const [name, text] of addressFields()) address.settings.get(name)?.write(text);
});
