// Draws the chart, and below it the overview of the whole run.

const isMarked = (type, row) =>
  [state.hovered, state.kept].some((thing) => thing && thing.type === type && thing.row === row);

function drawRun(c, visible) {
  const step = drawAxis(c, (time, apart) => (time < 0 ? "" : `${seconds(time, apart)} s`));
  if (view.to > END) fillBox(c, colours.line, x(END), AXIS, width - x(END), height, 0.5); // nothing is after the end
  within(c, 0, AXIS, width, height - AXIS, () => groupBands.forEach((band) => drawGroupBand(c, band)));
  inLanes(c, () => drawLanes(c, visible));
  drawTimeLine(c, data.verdict_at, colours.bad, marks.length ? 1 : 3);
  drawTimeLine(c, state.cursor, colours.cursor, 1.4);
  drawCause(c);
  drawTag(c, state.cursor, colours.cursor, `${seconds(state.cursor, step / 100)} s`);
  drawTag(c, data.verdict_at, colours.bad, "✗ verdict");
  drawNames(c, visible, "", (lane) => drawName(c, lane));
  showViewStatus();
}

function drawLanes(c, visible) {
  for (const lane of visible) if (lane.host >= 0) drawFaults(c, lane);
  for (const lane of visible.filter((other) => isServer(other.host))) drawRoles(c, lane);
  for (const lane of visible) if (lane.host >= 0) drawIntervals(c, lane);
  for (const lane of visible) {
    if (lane.host < 0 || isServer(lane.host)) continue;
    drawOperations(c, lane);
    drawLocks(c, lane);
  }
  drawMessages(c);
  for (const lane of visible) {
    if (lane.host < 0) drawNetwork(c, lane);
    else {
      if (isServer(lane.host)) {
        drawRoleTexts(c, lane);
        drawServerCalls(c, lane);
      }
      drawMarks(c, noteRows[lane.host], noteTimes[lane.host], marksY(lane));
    }
  }
  drawOrder(c);
  drawKept(c);
}

let viewStatus = "";
function showViewStatus() {
  const size = lengthText(view.to - view.from);
  const count = `${inView.toLocaleString("en")} message${inView === 1 ? "" : "s"} in view`;
  const thin = drawn.length < inView ? `, ${drawn.length.toLocaleString("en")} of them drawn: zoom in for all` : "";
  const text = `${size}, ${count}${thin}`;
  if (text !== viewStatus) element("in-view").textContent = viewStatus = text;
}

/** Draws a vertical line across all lanes. */
function drawTimeLine(c, time, colour, thick) {
  if (!isInView(time)) return;
  const px = Math.round(x(time)) + 0.5;
  drawLines(c, colour, thick, [[px, AXIS - 6, px, height]]);
}

/** Draws a tag into the axis, as near to its time as other tags allow. */
function drawTag(c, time, colour, text) {
  if (!isInView(time)) return;
  setText(c, colours.page, 11, 700, "center");
  const spots = Array.from({ length: 100 }, (_, nth) => [x(time) + nth * (nth % 2 ? -2 : 2), 12]);
  labelAt(c, text, spots, { rank: RANK.frame, plate: { fill: colour } });
}

/** Draws a ring around the note or the server's call that is selected or under the pointer. */
function drawKept(c) {
  for (const thing of [state.kept, state.hovered]) {
    const isASign = thing?.type === "note" || (thing?.type === "call" && isServer(thing.host));
    if (!isASign || hiddenHosts.has(thing.host)) continue;
    c.beginPath();
    c.arc(...pointOf(thing), 8, 0, 2 * Math.PI);
    stroke(c, colours.cursor, 1.6);
  }
}

/** Writes a lane's host into the gutter, with its state at the cursor. */
function drawName(c, lane) {
  const top = laneTop(lane);
  if (lane.host < 0) setText(c, colours.soft, 12);
  const y = isServer(lane.host) ? top + 3 + ROLE / 2 + 0.5 : top + lane.height / 2;
  labelAt(c, lane.host < 0 ? "network" : clipped(c, hostName(lane.host), gutter - 18), [[12, y]]);
  if (isServer(lane.host) && lane.height >= TWO_ROWS) drawStanding(c, lane, top);
  if (lane.host >= 0 && lane.host === state.lane) fillBox(c, colours.cursor, 0, top + 1, 4, lane.height - 2);
}

function drawStanding(c, lane, top) {
  const room = lane.height > 88 ? 3 : lane.height >= 78 ? 2 : 1; // lines
  setText(c, colours.soft, 11);
  standingLines(lane.host).slice(0, room).forEach((text, nth) => {
    labelAt(c, clipped(c, text, gutter - 14), [[12, top + 3 + ROLE + 8 + nth * 15]]);
  });
}

/** Returns what is known about a server at the cursor, in lines that fit into the gutter. */
function standingLines(host) {
  const { role, term } = roleAt(host, state.cursor) ?? { role: "", term: null };
  if (role === "-") return ["down"];
  const named = (name, value) => (value === null ? "" : `${name} ${value}`);
  const lines = [];
  if (data.is_observed) {
    const log = logAt(host, state.cursor);
    lines.push([role, named("term", term)].filter(Boolean).join(" · "));
    if (hasLog) lines.push(named("last", log && log.terms.length - 1), named("commit", commitAt(host, state.cursor)));
  } else {
    lines.push(role ? ROLES[role].word : named("saw term", term));
    if (hasLog) lines.push(named("applied", appliedAt(host, state.cursor)));
  }
  return lines.filter(Boolean);
}

// -------------------------------------------------------------- overview

let strip = null; // a cached picture of everything that does not depend on the view
function overviewStrip(high) {
  const key = [width, high, colours.page, window.devicePixelRatio].join();
  if (strip && strip.key === key) return strip.canvas;
  const canvas = node("canvas");
  const c = context(canvas, width, high);
  const rowHeight = (high - 8) / Math.max(1, servers.length);
  servers.forEach((host, nth) => {
    const all = roles[host];
    for (let i = 0; i < all.start.length; i++) {
      if (all.role[i] === "-" || !all.role[i]) continue;
      c.fillStyle = colours[all.role[i] === "L" ? "l-edge" : ROLES[all.role[i]].fill];
      const left = overviewX(all.start[i]);
      c.fillRect(left, 4 + nth * rowHeight, Math.max(overviewX(all.end[i]) - left, 0.7), Math.max(1, rowHeight - 1));
    }
  });
  c.fillStyle = colours.fault;
  for (const band of bands) {
    const left = overviewX(band.start);
    if (band.kind !== "unreliable") c.fillRect(left, 0.5, Math.max(1, overviewX(band.end) - left - 1), 2);
  }
  strip = { key, canvas };
  return canvas;
}

function drawWholeRun(c, high) {
  c.drawImage(overviewStrip(high), 0, 0, width, high);
  const hits = new Set(hitEvents.map((event) => Math.round(overviewX(events.at[event]))));
  for (const px of hits) fillBox(c, colours.hit, px - 0.75, high - 9, 1.5, 9);
  for (const mark of marks) markOverview(c, colours[MARK_LOOKS[mark.kind].line], 1.5, mark.at);
  if (data.verdict_at !== null) markOverview(c, colours.bad, 2, data.verdict_at);
  markOverview(c, colours.cursor, 1.5, state.cursor);
}
