// Draws shapes and texts on a canvas, in the colours of the style sheets. `c` is a 2D context, and lengths are CSS px.

/** Clears a canvas, and matches its resolution to the screen's. Returns its context. */
function context(canvas, wide = canvas.clientWidth, high = canvas.clientHeight) {
  const enlarged = canvas.clientWidth ? canvas.getBoundingClientRect().width / canvas.clientWidth : 1; // by a transform
  const ratio = (window.devicePixelRatio || 1) * (enlarged > 1.05 ? enlarged : 1);
  const pixels = [Math.round(wide * ratio), Math.round(high * ratio)];
  if (canvas.width !== pixels[0] || canvas.height !== pixels[1]) [canvas.width, canvas.height] = pixels;
  const c = canvas.getContext("2d");
  c.setTransform(ratio, 0, 0, ratio, 0, 0);
  c.clearRect(0, 0, wide, high);
  c.textBaseline = "middle";
  return c;
}

// -------------------------------------------------------------- colours

/** `colours.bad` is the style sheets' `--bad`. Each colour is cached until the theme changes. */
const themeColours = () => new Proxy({}, {
  get: (known, name) => (known[name] ??= getComputedStyle(document.body).getPropertyValue(`--${name}`).trim()),
});
let colours = themeColours();

const systemIsDark = window.matchMedia("(prefers-color-scheme: dark)");
const darkRules = [...document.styleSheets].flatMap((sheet) => [...sheet.cssRules])
  .filter((rule) => rule instanceof CSSMediaRule && rule.media.mediaText.includes("prefers-color-scheme"));

function isDark() {
  const { colorScheme } = document.documentElement.style;
  return colorScheme ? colorScheme === "dark" : systemIsDark.matches;
}

/** Switches between light and dark, by rewriting the media query that holds the dark colours. */
function toggleTheme() {
  const wasDark = isDark();
  for (const rule of darkRules) rule.media.mediaText = wasDark ? "not all" : "all";
  document.documentElement.style.colorScheme = wasDark ? "light" : "dark";
  recolour();
}

// -------------------------------------------------------------- shapes

let clipBox = null; // [left, top, right, bottom] of the innermost running call of `within`

/** Runs `drawing` with its output clipped to a box. */
function within(c, left, top, wide, high, drawing) {
  c.save();
  c.beginPath();
  c.rect(left, top, wide, high);
  c.clip();
  const outer = clipBox;
  clipBox = [left, top, left + wide, top + high];
  drawing();
  clipBox = outer;
  c.restore();
}

function fillBox(c, colour, left, top, wide, high, alpha = 1) {
  c.fillStyle = colour;
  c.globalAlpha = alpha;
  c.fillRect(left, top, wide, high);
  c.globalAlpha = 1;
}

function frameBox(c, colour, thick, left, top, wide, high) {
  c.strokeStyle = colour;
  c.lineWidth = thick;
  c.strokeRect(left, top, wide, high);
}

/** Fills a box with round corners. It stays the current path, for `stroke`. */
function fillRound(c, colour, left, top, wide, high, radii, alpha = 1) {
  c.beginPath();
  c.roundRect(left, top, wide, high, radii);
  c.fillStyle = colour;
  c.globalAlpha = alpha;
  c.fill();
  c.globalAlpha = 1;
}

/** Fills a circle. It stays the current path, for `stroke`. */
function fillDot(c, colour, px, py, radius) {
  c.beginPath();
  c.arc(px, py, radius, 0, 2 * Math.PI);
  c.fillStyle = colour;
  c.fill();
}

/** Strokes the current path. */
function stroke(c, colour, thick, dash = []) {
  c.strokeStyle = colour;
  c.lineWidth = thick;
  c.setLineDash(dash);
  c.stroke();
  c.setLineDash([]);
}

/** Draws straight lines, each [x0, y0, x1, y1], as one path. */
function drawLines(c, colour, thick, lines, dash = []) {
  c.beginPath();
  for (const [x0, y0, x1, y1] of lines) {
    c.moveTo(x0, y0);
    c.lineTo(x1, y1);
  }
  stroke(c, colour, thick, dash);
}

/** Returns the two lines of a ✗, for `drawLines`. */
const cross = (px, py, arm) => [[px - arm, py - arm, px + arm, py + arm], [px + arm, py - arm, px - arm, py + arm]];

// -------------------------------------------------------------- text

const FONT = getComputedStyle(document.body).fontFamily;
let textSize = 0; // px

/** Sets the style in which later texts are drawn and measured. */
function setText(c, colour, size, weight = 400, align = "left") {
  c.fillStyle = colour;
  c.font = `${weight} ${size}px ${FONT}`;
  c.textAlign = align;
  textSize = size;
}

const widths = new Map(); // a cache by font and text, because measuring is slow
function textWidth(c, text) {
  const key = c.font + text;
  let found = widths.get(key);
  if (found === undefined) {
    if (widths.size > 20000) widths.clear();
    widths.set(key, (found = c.measureText(text).width));
  }
  return found;
}

/** Returns `text` as one line that fits into `room` px. An ellipsis marks a cut. */
function clipped(c, text, room) {
  const line = text.slice(0, 300).replace(/\s*\n\s*/g, " ⏎ ");
  if (textWidth(c, line) <= room) return line;
  const most = Math.min(line.length, Math.ceil(room / 3));
  const kept = firstWhere(most, (length) => c.measureText(`${line.slice(0, length + 1)}…`).width > room);
  return kept > 0 ? `${line.slice(0, kept)}…` : "";
}
