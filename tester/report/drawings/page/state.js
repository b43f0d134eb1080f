// The reader's selections and filters. They outlast `showRun`, which a live page calls again as its run grows.

const state = {
  cursor: 0, // ns
  event: -1, // the event at the cursor, as its number in events.js
  lane: -1, // the selected host
  hovered: null, // the thing under the pointer: { type, row, host }, as thingOf in events.js makes it
  kept: null, // the thing that was clicked on, stepped to or found by a search
  field: null, // the field whose assignment is shown: { host, name }
  byEvents: null, // whether the axis is spaced by events and not by time; null before the first run is shown
};

/** Which kinds of messages and notes the filters let through. */
const shown = {
  vote: true, append: true, heartbeat: true, snapshot: true, client: true, other: true, reply: true, lost: true,
  save: false, apply: true, print: true, annotate: true, call: true,
};
const hiddenHosts = new Set();
