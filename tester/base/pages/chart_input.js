// Zooms and moves the chart: by pointer, wheel, pinch, keys, and the buttons #zoom-in, #zoom-out and #whole.

function listenToChart() {
  listen(chart, "pointerdown", press);
  listen(chart, "pointermove", pointerMoved);
  listen(chart, "pointerup", release);
  listen(chart, "pointercancel", release);
  listen(chart, "pointerleave", page.onLeave);
  listen(chart, "wheel", wheel, { passive: false });
  listen(overview, "pointerdown", (event) => {
    if (event.button !== 0 || !event.isPrimary) return;
    overview.setPointerCapture(event.pointerId);
    slide(event);
  });
  listen(overview, "pointermove", (event) => {
    if (event.isPrimary && overview.hasPointerCapture(event.pointerId)) slide(event);
  });
  const [zoomIn, zoomOut] = [() => zoom(1 / 1.5), () => zoom(1.5)];
  onKeys({ "+": zoomIn, "=": zoomIn, "-": zoomOut, 0: fit, d: toggleTheme, ...page.keys });
  onClicks({ "zoom-in": zoomIn, "zoom-out": zoomOut, whole: fit });
}

const pointers = new Map(); // the latest px of each pressed pointer, by its id; two pointers make a pinch
let drag = null; // while one pointer is down: where it was, whether it has moved, and whether it draws a box

function press(event) {
  if (event.button !== 0) return;
  chart.setPointerCapture(event.pointerId);
  pointers.set(event.pointerId, event.offsetX);
  drag = pointers.size > 1 ? null : { px: event.offsetX, py: event.offsetY, moved: false, isBox: event.shiftKey };
}

function pointerMoved({ pointerId, offsetX: px, offsetY: py }) {
  const before = pointers.get(pointerId);
  if (before !== undefined) pointers.set(pointerId, px);
  if (before !== undefined && pointers.size === 2) pinch(before, px, [...pointers].find(([id]) => id !== pointerId)[1]);
  else if (!drag) page.onPoint(px, py);
  else if (drag.moved || Math.abs(px - drag.px) + Math.abs(py - drag.py) > 4) dragTo(px, py);
}

function dragTo(px, py) {
  drag.moved = true;
  hideTip();
  chart.classList.add(drag.isBox ? "boxing" : "dragging");
  if (drag.isBox) {
    view.box = [drag.px, px].map((end) => clamp(end, gutter, width)).sort((a, b) => a - b);
    draw();
  } else {
    move(drag.px - px, drag.py - py);
    [drag.px, drag.py] = [px, py];
  }
}

/** Zooms and pans for a pinch, in which one finger has moved from `before` to `px` and the other is at `other`. */
function pinch(before, px, other) {
  const apart = (finger) => Math.max(20, Math.abs(finger - other));
  zoom(apart(before) / apart(px), timeAt(Math.max((px + other) / 2, gutter)));
  move((before - px) / 2);
}

function release(event) {
  const [ended, { box }] = [drag, view];
  pointers.delete(event.pointerId);
  chart.classList.remove("dragging", "boxing");
  drag = view.box = null;
  if (box && box[1] - box[0] > 4) show(timeAt(box[0]), timeAt(box[1]));
  else if (box) draw();
  else if (event.type === "pointerup" && ended && !ended.moved) page.onClick(event.offsetX, event.offsetY);
}

function wheel(event) {
  event.preventDefault();
  const unit = event.deltaMode === 1 ? 16 : 1;
  hideTip();
  if (event.shiftKey) move((event.deltaY || event.deltaX) * unit);
  else if (event.altKey) move(0, event.deltaY * unit);
  else if (Math.abs(event.deltaX) > Math.abs(event.deltaY)) move(event.deltaX * unit);
  else zoom(Math.exp(event.deltaY * unit * (event.ctrlKey ? 0.01 : 0.0018)), timeAt(Math.max(event.offsetX, gutter)));
}

/** Centres the view on the time under the pointer in the overview. */
function slide(event) {
  const time = view.span[0] + ((event.offsetX - gutter) / (width - gutter)) * wholeTime();
  if (view.knots) {
    const [from, to] = placesInView();
    return showPlaces(placeOfTime(time) - (to - from) / 2, placeOfTime(time) + (to - from) / 2);
  }
  const size = page.glance && view.to - view.from > wholeTime() * 0.9 ? page.glance : view.to - view.from;
  return show(time - size / 2, time + size / 2);
}
