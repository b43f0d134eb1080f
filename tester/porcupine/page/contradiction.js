// Lists the answers that cannot all be right, each with a bar that shows which of them came before which.

const LETTERS = "ABCDEFGH";

/** The letter that an operation has in the list, with a blank; "" if it is not there. */
function letterOf(operation) {
  const place = data.contradiction ? state.part.accused.indexOf(operation) : -1;
  return place < 0 ? "" : `${LETTERS[place]} `;
}

/** The part of the axis on which a partition opens: its contradiction, or all of it. */
function firstView(part) {
  if (!data.contradiction || !part.accused.length) return view.span;
  const from = Math.min(...part.accused.map((operation) => part.begin[operation]));
  const to = Math.max(...part.accused.map((operation) => part.shownEnd[operation]));
  const pad = (to - from) * (part.accused.length > 1 ? 0.4 : 3);
  return pad ? [Math.max(view.span[0], from - pad), Math.min(view.span[1], to + pad)] : view.span;
}

function listContradiction() {
  const { partition, operations, headline, proofs } = data.contradiction;
  const part = data.partitions[partition];
  const times = [...new Set(operations.flatMap((each) => [part.call[each], part.return[each]]))].sort((a, b) => a - b);
  element("explanation").textContent = headline;
  element("contradiction").hidden = false;
  operations.forEach((operation, place) => {
    const [call, back] = [part.call[operation], part.return[operation]];
    const bar = Object.assign(node("button", LETTERS[place]), { type: "button", title: "show it in the history" });
    bar.style.marginLeft = `${(100 * (times.indexOf(call) + 0.15)) / times.length}%`;
    bar.style.width = `${(100 * (times.indexOf(back) - times.indexOf(call) + 0.7)) / times.length}%`;
    bar.addEventListener("click", () => {
      element("partition").value = String(partition);
      showPartition(partition);
      goTo(operation);
    });
    const track = node("span", "", "track");
    track.append(bar);
    const name = `client ${part.clients[part.lane[operation]]}'s ${data.texts[part.text[operation]]}`;
    const proof = `: between ${timeText(call, 0)} and ${timeText(back, 0)}, ${data.texts[proofs[place]]}`;
    element("contradiction").append(around("li", track, around("p", node("strong", name), proof)));
  });
}
