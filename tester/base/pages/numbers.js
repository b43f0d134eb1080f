// Searches in sorted arrays, and writes numbers and durations as text.

const clamp = (value, least, most) => Math.min(Math.max(value, least), most);

/** Binary search: returns the first i < `count` with `holds(i)`, or `count`. Once true, `holds` must stay true. */
function firstWhere(count, holds) {
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** The first position of an ascending array whose value is not below `value`. */
const lowerBound = (ascending, value) => firstWhere(ascending.length, (i) => ascending[i] >= value);

/** The last position of an ascending array whose value is not above `value`; -1 if there is none. */
const lastUpTo = (ascending, value) => firstWhere(ascending.length, (i) => ascending[i] > value) - 1;

/** Removes trailing zeros from the fraction of a formatted number. */
const tidy = (number) => (number.includes(".") ? number.replace(/\.?0+$/, "") : number);

/** The number of decimals needed to distinguish numbers that differ by `step`; at most 9. */
const digitsFor = (step) => clamp(Math.ceil(-Math.log10(step) - 1e-9), 0, 9);

const SECOND = 1e9; // ns
const UNITS = [[SECOND, "s"], [1e6, "ms"], [1e3, "µs"], [1, "ns"]];

/** The unit that fits a time in ns, as [size in ns, name]. */
const unitOf = (time) => UNITS.find(([size]) => Math.abs(time) >= size) || UNITS.at(-1);

/** Formats a time in ns as seconds, with enough decimals to show a difference of `step` ns. */
const seconds = (time, step = 1) => (time / SECOND).toFixed(digitsFor(step / SECOND));

/** Formats a duration in ns with a fitting unit. */
function lengthText(time) {
  const [scale, unit] = unitOf(time);
  return `${tidy((time / scale).toPrecision(4))} ${unit}`;
}
