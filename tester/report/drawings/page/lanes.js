// Draws what is in a lane: roles, faults and notes. If several things fall on one pixel, only one is drawn.

const ROLES = {
  L: { fill: "l", text: "l-text", word: data.is_observed ? "leader" : "acts as leader" },
  C: { fill: "c", text: "c-text", word: data.is_observed ? "candidate" : "asks for votes" },
  F: { fill: "f", text: "f-text", word: "follower" },
  N: { fill: "f", text: "f-text", word: "not leader" },
  "-": { fill: "down", text: "down-text", word: "down" },
  "": { fill: "page", text: "soft", word: "up" }, // the role is unknown, or the server runs no Raft
};

function hatch(c, left, top, wide, high, colour, gap) {
  const lines = [];
  for (let px = left - (left % gap) - high; px < left + wide; px += gap) lines.push([px, top + high, px + high, top]);
  within(c, left, top, wide, high, () => drawLines(c, colour, 1, lines));
}

/** Draws a bar that has a stronger left and lower edge, and a frame if it is `marked`. */
function drawEdgedBar(c, fill, edgeColour, left, top, wide, high, marked = false) {
  fillBox(c, fill, left, top, wide, high);
  fillBox(c, edgeColour, left, top, 2, high);
  fillBox(c, edgeColour, left, top + high - 1.5, wide, 1.5);
  if (marked) frameBox(c, colours.text, 1.6, left, top, wide, high);
}

// -------------------------------------------------------------- roles

function drawRoles(c, lane) {
  const all = roles[lane.host];
  const top = laneTop(lane) + 3;
  let drawnTo = -1;
  for (let i = Math.max(0, lastUpTo(all.start, view.from)); i < all.start.length && all.start[i] <= view.to; i++) {
    const [left, right] = visibleEnds(all.start[i], all.end[i]);
    if (right < gutter || right < drawnTo + 0.5 || !all.text[i]) continue;
    drawnTo = right;
    const look = ROLES[all.role[i]];
    const wide = Math.max(right - left, 1);
    if (all.role[i] === "-") {
      hatch(c, left, top, wide, ROLE, colours["down-text"], 6);
      frameBox(c, colours["down-text"], 1, left + 0.5, top + 0.5, wide - 1, ROLE - 1);
    } else {
      fillBox(c, colours[look.fill], left, top, wide, ROLE);
      if (!all.role[i]) frameBox(c, colours.line, 1, left + 0.5, top + 0.5, wide - 1, ROLE - 1);
      if (all.role[i] === "L") { // a leader also has a frame: colours alone are not enough
        for (const y of [top, top + ROLE - 2.5]) fillBox(c, colours["l-edge"], left, y, wide, 2.5);
      }
    }
    if (wide > 3) fillBox(c, colours.page, right - 1, top, 1, ROLE); // a gap before the next role
  }
}

function drawRoleTexts(c, lane) {
  const all = roles[lane.host];
  const middle = laneTop(lane) + 3 + ROLE / 2 + 0.5;
  for (let i = Math.max(0, lastUpTo(all.start, view.from)); i < all.start.length && all.start[i] <= view.to; i++) {
    const left = Math.max(x(all.start[i]), gutter);
    const room = Math.min(x(all.end[i]), width) - left - 6;
    if (room < 7 || !all.text[i]) continue;
    const { role, term } = { role: all.role[i], term: all.term[i] };
    const down = role === "-";
    setText(c, colours[ROLES[role].text], 12, role === "L" || role === "C" ? 700 : 500);
    const shorter = role ? [`${role}${term ?? ""}`, role] : [`t${term}`];
    const rim = down ? laneColour(lane) : colours[ROLES[role].fill];
    labelBetween(c, all.text[i], left + 5, left + 5 + room, middle, { shorter, rim });
  }
}

// -------------------------------------------------------------- faults

const FAULT_WORDS = { disconnected: "disconnected: reaches nobody", paused: "paused" };

function groupWords(host, group) {
  const others = group.filter((peer) => peer !== host && isServer(peer)).map(shortName);
  return others.length ? `only with ${others.join(" ")}` : "alone";
}

function drawFaults(c, lane) {
  const server = isServer(lane.host);
  const top = laneTop(lane);
  const strip = top + lane.height - FAULTS - 1;
  const one = (start, end, text, whole) => {
    const [left, right] = visibleEnds(start, end);
    if (right < gutter || left > width) return;
    const wide = Math.max(right - left, start === end ? 2 : 1);
    if (whole) fillBox(c, colours["fault-fill"], left, top, wide, lane.height);
    fillBox(c, colours.fault, left, server ? strip + FAULTS - 1.5 : top + lane.height - 3, wide, 2);
    setText(c, colours.fault, 10.5, 600);
    if (server && wide > 32 && lane.height >= TWO_ROWS) {
      labelBetween(c, text, left + 3, right - 3, strip + FAULTS / 2 - 1, { rim: laneColour(lane) });
    }
  };
  for (const band of runBands) {
    if (band.blocks !== "sides" || band.end < view.from || band.start > view.to) continue;
    const group = band.groups.find((side) => side.includes(lane.host));
    if (group) one(band.start, band.end, groupWords(lane.host, group), isMinority(group));
  }
  for (const band of hostBands[lane.host]) {
    if (band.end < view.from || band.start > view.to) continue;
    one(band.start, band.end, bandText(band), band.blocks !== "link");
  }
}

const isMinority = (group) => group.filter(isServer).length <= SERVERS / 2;

function drawNetwork(c, lane) {
  const top = laneTop(lane) + 3;
  for (const band of runBands) {
    const [left, right] = visibleEnds(band.start, band.end);
    if (right < gutter || left > width) continue;
    const y = top + bandRow.get(band) * BAND;
    const wide = Math.max(right - left, 2);
    drawEdgedBar(c, colours["fault-fill"], colours.fault, left, y, wide, BAND - 2);
    setText(c, colours.fault, 11, 600);
    if (wide > 22) labelBetween(c, bandText(band), left + 6, right - 2, y + BAND / 2 - 1);
  }
  drawMarks(c, runNotes, picked(notes.at, runNotes), marksY(lane));
}

function bandText(band) {
  if (band.text) return band.text;
  if (band.host >= 0) return FAULT_WORDS[band.kind] ?? `${band.kind} ${band.detail}`;
  if (band.kind === "partition") {
    return `partition ${band.groups.map((group) => group.map(shortName).join(" ") || "nobody").join("  |  ")}`;
  }
  return [band.kind, band.detail].filter(Boolean).join(": ");
}

// -------------------------------------------------------------- notes

const SIGNS = {
  boot: ["▲", "good", "starts"], crash: ["✖", "bad", "crashes"], shutdown: ["■", "soft", "is shut down"],
  save: ["▿", "soft", "begins to save its state"], saved: ["▾", "soft", "its state is durable"],
  apply: ["●", "append", "applies an entry"], snapshot: ["◆", "snapshot", "gives its service a snapshot"],
  print: ["»", "text", "prints"], annotate: ["¶", "accent", "annotates"], report: ["!", "bad", "is reported"],
  call: ["▸", "other", "the test calls it"],
};
const WORDED = new Set(["print", "annotate", "report"]); // kinds with their text beside the sign
const WEIGHT = { crash: 3, report: 3, boot: 2, shutdown: 2, snapshot: 2, annotate: 2, print: 1 };

function drawMarks(c, rows, ats, y) {
  let room = -Infinity; // px, where the next small sign may start
  let strongRoom = -Infinity;
  const labels = [];
  const first = lowerBound(ats, view.from - (view.to - view.from) * 0.3); // a text may reach into view from the left
  for (let nth = first; nth < rows.length && ats[nth] <= view.to; nth++) {
    const note = rows[nth];
    if (!noteShown(note)) continue;
    const kind = NOTE_KINDS[notes.kind[note]];
    const weight = WEIGHT[kind] || 0;
    const px = x(ats[nth]);
    const before = labels[labels.length - 1];
    if (before && kind !== "saved") before.to = Math.min(before.to, px - 7);
    if (weight > 1 ? px < strongRoom : px < room) continue;
    if (weight > 1) strongRoom = px + 6;
    room = px + 5;
    if (WORDED.has(kind)) labels.push({ note, from: px + 7, to: width, kind });
    if (px >= gutter - 4) drawSign(c, kind, px, y);
  }
  for (const { note, from, to, kind } of labels) {
    const left = Math.max(from, gutter + 2);
    const report = kind === "report";
    const after = to - left;
    if (after < 24 && !report) continue;
    setText(c, colours[report ? "bad" : "soft"], 11, report ? 600 : 400);
    const topic = kind === "annotate" && notes.topic[note] ? `${texts[notes.topic[note]]}: ` : "";
    const before = report ? from - 14 - gutter : 0; // most reports are at the end of a run, with room only on the left
    const text = clipped(c, topic + texts[notes.text[note]], Math.min(Math.max(before, after), 420));
    const start = textWidth(c, text) > after ? from - 14 - textWidth(c, text) : left;
    labelBetween(c, text, start, start + textWidth(c, text) + 1, y + 0.5, { rim: colours.page });
  }
}

function drawSign(c, kind, px, y) {
  const [sign, colour] = SIGNS[kind];
  if (kind === "apply") return fillDot(c, colours[colour], px, y, 2.4);
  const strong = (WEIGHT[kind] || 0) > 1;
  setText(c, colours[colour], strong ? 12 : 10.5, strong ? 700 : 500, "center");
  const spots = (strong ? [0, 6, 12] : [0, 3]).map((by) => [px + by, y + 0.5]);
  return labelAt(c, sign, spots, { rank: strong ? RANK.strong : RANK.sign });
}

/** Draws a tick where each of the test's calls on a server begins. */
function drawServerCalls(c, lane) {
  if (!shown.call) return;
  const rows = callRows[lane.host];
  const ats = callTimes[lane.host];
  const y = marksY(lane);
  let room = -Infinity;
  for (let nth = lowerBound(ats, view.from); nth < rows.length && ats[nth] <= view.to; nth++) {
    const px = x(ats[nth]);
    if (px < room) continue;
    room = px + 5;
    drawSign(c, "call", px, y);
  }
}

/** Returns the y coordinate of the notes in a lane. Those of the whole run stand below the network's faults. */
function marksY(lane) {
  if (lane.host < 0) return laneTop(lane) + 3 + rowEnds.length * BAND + BAND / 2 - 1;
  return laneTop(lane) + (isServer(lane.host) ? Math.min(3 + ROLE + MARKS / 2, lane.height - 1) : CLERK - 2);
}

function noteY(note) {
  const lane = notes.host[note] < 0 ? lanes[0] : laneOf[notes.host[note]];
  return lane ? marksY(lane) : null;
}
