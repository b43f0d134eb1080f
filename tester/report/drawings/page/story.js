// The story and the chart are two views of the run. This switches between them, and chooses the call beside the story.

const storyView = element("story-view");
const hasStory = storyView.childElementCount > 0;
const isStoryShown = () => !storyView.hidden;

const numberedLinks = cause.chain.filter((link) => link.number);
const linksBesideStory = numberedLinks.filter((link) => storyView.querySelector(`[data-number="${link.number}"]`));
const linkNumbered = (number) => cause.chain.find((link) => link.number === Number(number));
let chosenCall = 1; // the number of the call beside the story

function switchView(isStory) {
  const hadFocus = document.activeElement.closest("#story-view, #toolbar, main");
  storyView.hidden = !isStory;
  element("show-story").setAttribute("aria-pressed", String(isStory));
  element("show-chart").setAttribute("aria-pressed", String(!isStory));
  // The focus would otherwise be lost with the hidden view.
  if (hadFocus) (isStory ? element("diagram") : chart)?.focus({ preventScroll: true });
}

function showStory() {
  if (!hasStory) return;
  hideTip();
  switchView(true);
  if (linksBesideStory.includes(chosenStop)) markCall(chosenStop.number);
}

function showChart() {
  if (!isStoryShown()) return;
  switchView(false);
  layOutChart(); // a hidden chart has no size, and the caller may scroll it at once
  showPanel();
  draw();
}

/** Shows the story from as early as leaves the failure in view. If its rows do not all fit, the blamed one wins. */
function openStory() {
  showStory();
  markCall(chosenCall);
  storyView.querySelectorAll("li.failure").forEach(scrollToRow);
  scrollToRow(storyView.querySelector(`li.failure:has([data-at="${data.verdict_at}"])`));
}

/** Scrolls only the diagram, because on a phone `scrollIntoView` would move the verdict out of the window. */
function scrollToRow(row) {
  if (!row) return;
  const diagram = element("diagram");
  const top = row.getBoundingClientRect().top - element("lane-titles").getBoundingClientRect().bottom;
  const bottom = row.getBoundingClientRect().bottom - diagram.getBoundingClientRect().top - diagram.clientHeight;
  if (top < 0) diagram.scrollTop += top;
  else if (bottom > 0) diagram.scrollTop += bottom + row.clientHeight / 2;
}

function markCall(number) {
  chosenCall = number;
  for (const call of storyView.querySelectorAll("article")) {
    call.hidden = ![0, number].includes(Number(call.dataset.number)); // a traceback is always shown
  }
  for (const owner of storyView.querySelectorAll("[data-call]")) {
    const button = owner.querySelector(".label") ?? owner;
    button.setAttribute("aria-pressed", String(Number(owner.dataset.call) === number));
  }
  scrollWithin(element("calls"), storyView.querySelector(`[data-number="${number}"] .marked`));
}

/** Shows a link's code in whichever view is open. */
function chooseLink(link) {
  if (!isStoryShown()) return void goToStop(link);
  if (!linksBesideStory.includes(link)) return;
  chosenStop = link;
  markCall(link.number);
  scrollToRow(storyView.querySelector(`li[data-call="${link.number}"]`));
}

/** Goes to the next call (`by` 1) or the previous one (-1), wrapping around at the ends. */
function walkCalls(by) {
  if (isStoryShown()) chooseLink(linksBesideStory.at((chosenCall - 1 + by) % linksBesideStory.length));
  else walkChain(by);
}

/** Shows a row's moment in the chart. It selects the row's event if the chart has that event. */
function goToMoment({ at: time, order: number, host }) {
  showChart();
  const event = eventNumbered(Number(number));
  if (event >= 0 && events.at[event] === Number(time)) return void goTo(event);
  state.kept = state.hovered = state.field = null;
  moveCursor(Number(time));
  goToLanes(hosts.indexOf(host));
  reveal(state.cursor);
}

listen(storyView, "click", ({ target }) => {
  const call = target.closest("[data-call]");
  if (target.dataset.at) goToMoment(target.dataset);
  else if (target.dataset.link) goToStop(linkNumbered(target.dataset.link));
  else if (call) chooseLink(linkNumbered(call.dataset.call));
});

// The chart's other keys must not move it unseen, and the arrow keys must scroll the story.
listen(document, "keydown", (event) => {
  if (isStoryShown() && !/^[1-9jkod?]$/.test(event.key)) event.stopPropagation();
}, { capture: true });
