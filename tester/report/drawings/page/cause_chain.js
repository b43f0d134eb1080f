// The buttons that walk the chain, and the remarks, findings and data races below the verdict. Each button leads to a
// "stop" of page_cause.py, whose statements the code panel then shows.

const stopsOf = (notices) => notices.flatMap((notice) => notice.stops);

let chosenStop = cause.chain[0] ?? stopsOf([...cause.findings, ...cause.races])[0] ?? null;
const stopButtons = new Map();

/** The stop in the code panel; null while that shows a field or an event. */
const shownStop = () => (state.field || state.kept ? null : chosenStop);

function stopText({ host, at: time, text }) {
  const who = data.titles[hosts.indexOf(host)] ?? host;
  return `${who}${time === null ? "" : ` at ${seconds(time, 1000)} s`} ${text}`;
}

function goToStop(stop) {
  if (!stop) return;
  chosenStop = stop;
  state.kept = state.hovered = state.field = null;
  choose(hosts.indexOf(stop.host));
  hideTip();
  showChart();
  showDetails();
  document.body.classList.remove("no-insides");
  moveCursor(stop.at ?? state.cursor);
  const mark = marks.find((other) => other.links.includes(stop));
  goToLanes(state.lane, ...(mark ? hostsOf(mark) : []));
  reveal(mark?.at ?? state.cursor);
  if (!cause.chain.includes(stop)) element("code-section").scrollIntoView({ block: "nearest" });
}

/** Goes to the next link (`by` 1) or the previous one (-1), wrapping around at the ends. */
function walkChain(by) {
  const nth = cause.chain.indexOf(chosenStop);
  goToStop(cause.chain.at(nth < 0 ? Math.min(by, 0) : (nth + by) % cause.chain.length));
}

function goToMark({ links, event }) {
  if (links.length) goToStop(links[(links.indexOf(shownStop()) + 1) % links.length]);
  else goTo(event);
}

function stopButton(stop, ...parts) {
  const button = choice("", () => goToStop(stop), stopText(stop));
  button.append(...parts);
  stopButtons.set(stop, button);
  return button;
}

function noticeOf({ text, stops }, className) {
  const notice = node("p", text, className);
  for (const stop of stops.filter(({ lines }) => lines[0].file in cause.sources)) {
    notice.append(" ", stopButton(stop, `${stop.function}:${stop.lines[0].first}`));
  }
  return notice;
}

/** A remark that is a finding or a race keeps its buttons. */
function remarkOf([title, text]) {
  const remark = [...cause.findings, ...cause.races].find((notice) => notice.text === text) ?? { text, stops: [] };
  const notice = noticeOf(remark, title);
  notice.prepend(node("b", `${title}: `));
  return notice;
}

function buildCause() {
  element("chain").replaceChildren(...cause.chain.map((link) => stopButton(link, node("b", link.number || "✗"),
    node("code", link.function), node("span", stopText({ ...link, at: null })))));
  const isOther = (notice) => cause.remarks.every(([, text]) => text !== notice.text);
  element("remarks").replaceChildren(...cause.remarks.map(remarkOf));
  const findings = cause.findings.filter(isOther).map((found) => noticeOf(found, "finding"));
  const races = cause.races.filter(isOther).map((race) => noticeOf(race, "race"));
  const folded = around("details", node("summary", `data races: ${races.length}`), ...races);
  element("races").replaceChildren(...(races.length ? [folded] : []));
  element("findings").replaceChildren(...findings);
  element("further").hidden = !element("further").textContent;
}

function pressStop() {
  for (const [stop, button] of stopButtons) button.setAttribute("aria-pressed", String(stop === shownStop()));
  const [strip, button] = [element("chain"), stopButtons.get(shownStop())];
  if (button?.parentNode === strip) strip.scrollLeft = button.offsetLeft - (strip.clientWidth - button.clientWidth) / 2;
}
