// What the reader has chosen. It outlasts `showRun`, which a page calls again whenever its run has grown.

const state = {
  cursor: 0, // ns
  event: -1, // the event at the cursor, as its number in events.js
  lane: -1, // the selected host
  hovered: null, // the thing under the pointer: { type, row, host }, as thingOf in events.js makes it
  kept: null, // the thing that was clicked on, stepped to or found by a search
  field: null, // the field whose assignment is shown: { host, name }
  byEvents: null, // whether the axis is spaced by events and not by time; null before the first run is shown
};

/** What the filters let through. */
const shown = {
  vote: true, append: true, heartbeat: true, snapshot: true, client: true, other: true, reply: true, lost: true,
  save: false, apply: true, print: true, annotate: true, call: true,
};
const hiddenHosts = new Set();
