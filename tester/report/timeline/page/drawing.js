// Draws the chart, and below it the overview of the whole run.

const isMarked = (type, row) =>
  [state.hovered, state.kept].some((thing) => thing && thing.type === type && thing.row === row);

function drawRun(c, visible) {
  textBoxes = [];
  const step = drawAxis(c, (time, apart) => (time < 0 ? "" : `${seconds(time, apart)} s`));
  if (view.to > END) fillBox(c, colours.line, x(END), AXIS, width - x(END), height, 0.5); // nothing is after the end
  within(c, 0, AXIS, width, height - AXIS, () => groupBands.forEach((band) => drawGroupBand(c, band)));
  inLanes(c, () => drawLanes(c, visible));
  drawTimeLine(c, data.verdict_at, colours.bad, 3);
  drawTimeLine(c, state.cursor, colours.cursor, 1.4);
  const cursorTag = drawTag(c, state.cursor, colours.cursor, `${seconds(state.cursor, step / 100)} s`, null);
  drawTag(c, data.verdict_at, colours.bad, "✗ verdict", cursorTag);
  drawNames(c, visible, "", (lane) => drawName(c, lane));
  sayInView();
}

function drawLanes(c, visible) {
  const scale = scaleOfIndices();
  for (const lane of visible) if (lane.host >= 0) drawFaults(c, lane);
  for (const lane of visible.filter((each) => isServer(each.host))) {
    drawProgress(c, lane, scale);
    drawRoles(c, lane);
  }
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

let said = "";
function sayInView() {
  const size = lengthText(view.to - view.from);
  const count = `${inView.toLocaleString("en")} message${inView === 1 ? "" : "s"} in view`;
  const thin = drawn.length < inView ? `, ${drawn.length.toLocaleString("en")} of them drawn: zoom in for all` : "";
  const text = `${size}, ${count}${thin}`;
  if (text !== said) element("in-view").textContent = said = text;
}

/** A line down all lanes. */
function drawTimeLine(c, time, colour, thick) {
  if (!isInView(time)) return;
  const px = Math.round(x(time)) + 0.5;
  drawLines(c, colour, thick, [[px, AXIS - 6, px, height]]);
}

/** Draws a tag for a time into the axis, beside the tag at `other` if they would overlap; its [left, right] in px. */
function drawTag(c, time, colour, text, other) {
  if (!isInView(time)) return null;
  setText(c, colour, 11, 700);
  const wide = textWidth(c, text) + 10;
  let left = clamp(x(time) - wide / 2, gutter, width - wide);
  if (other && left < other[1] + 2 && left + wide > other[0] - 2) {
    const after = time > state.cursor && other[1] + 2 + wide < width;
    left = after || other[0] - 2 - wide < gutter ? other[1] + 2 : other[0] - 2 - wide;
  }
  fillRound(c, colour, left, 3, wide, 18, 4);
  c.fillStyle = colours.page;
  c.fillText(text, left + 5, 12.5);
  return [left, left + wide];
}

/** Draws a ring around the note or call that is selected or under the pointer. */
function drawKept(c) {
  for (const thing of [state.kept, state.hovered]) {
    const [time, y] = placeOf(thing);
    if (time === null || y === null) continue;
    c.beginPath();
    c.arc(x(time), y, 8, 0, 2 * Math.PI);
    stroke(c, colours.cursor, 1.6);
  }
}

function placeOf(thing) {
  if (thing && thing.type === "note") return [notes.at[thing.row], noteY(thing.row)];
  if (thing && thing.type === "call" && isServer(calls.host[thing.row])) {
    const lane = laneOf[calls.host[thing.row]];
    return [calls.start[thing.row], lane ? marksY(lane) : null];
  }
  return [null, null];
}

/** Writes a lane's host into the gutter, with its state at the cursor. */
function drawName(c, lane) {
  const top = laneTop(lane);
  if (lane.host < 0) setText(c, colours.soft, 12);
  const y = isServer(lane.host) ? top + 3 + ROLE / 2 + 0.5 : top + lane.height / 2;
  c.fillText(lane.host < 0 ? "network" : clipped(c, hostName(lane.host), gutter - 18), 12, y);
  if (isServer(lane.host)) drawStanding(c, lane, top);
  if (lane.host >= 0 && lane.host === state.lane) fillBox(c, colours.cursor, 0, top + 1, 4, lane.height - 2);
}

function drawStanding(c, lane, top) {
  const role = roleAt(lane.host, state.cursor);
  const at = progressAt(lane.host, state.cursor);
  if (!role || !role.role) return;
  setText(c, colours.soft, 11);
  c.fillText(role.role === "-" ? "down" : `${role.role} · term ${role.term}`, 12, top + 3 + ROLE + 8);
  if (!at || role.role === "-" || !hasLog || lane.height < 78) return;
  c.fillText(`last ${at.last}`, 12, top + 3 + ROLE + 23);
  if (lane.height > 88) c.fillText(`commit ${at.commit}`, 12, top + 3 + ROLE + 38);
}

// -------------------------------------------------------------- overview

let strip = null; // a cached picture of everything that does not depend on the view
function overviewStrip(high) {
  const key = [width, high, colours.page, window.devicePixelRatio].join();
  if (strip && strip.key === key) return strip.canvas;
  const canvas = node("canvas");
  const c = context(canvas, width, high);
  const each = (high - 8) / Math.max(1, servers.length);
  servers.forEach((host, nth) => {
    const all = roles[host];
    for (let i = 0; i < all.start.length; i++) {
      if (all.role[i] === "-" || !all.role[i]) continue;
      c.fillStyle = colours[all.role[i] === "L" ? "l-edge" : ROLES[all.role[i]].fill];
      const left = overviewX(all.start[i]);
      c.fillRect(left, 4 + nth * each, Math.max(overviewX(all.end[i]) - left, 0.7), Math.max(1, each - 1));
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
  const marks = new Set(hitEvents.map((event) => Math.round(overviewX(events.at[event]))));
  for (const px of marks) fillBox(c, colours.hit, px - 0.75, high - 9, 1.5, 9);
  if (data.verdict_at !== null) markOverview(c, colours.bad, 2, data.verdict_at);
  markOverview(c, colours.cursor, 1.5, state.cursor);
}
