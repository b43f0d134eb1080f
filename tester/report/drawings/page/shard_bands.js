// The band above each group of servers: its name, and a row for each shard, filled while the group has the shard.

const SHARD_ROW = 3.5; // px
const GROUP_BAND = data.holdings.length ? data.shards * SHARD_ROW + 6 : 22;

const groupOf = (host) => (hosts[host].includes(".") ? hosts[host].split(".")[0] : "");

/** Returns the shards that a group has at a time, such as "0–3 5". */
function shardsAt(group, time) {
  const held = new Set(data.holdings.filter((hold) => hold.group === group && hold.start <= time
    && (time < hold.end || hold.end === lastHoldingEnd)).map((hold) => hold.shard));
  const runs = [];
  for (let shard = 0; shard < data.shards; shard++) {
    if (held.has(shard) && !held.has(shard - 1)) runs.push(`${shard}`);
    else if (held.has(shard) && !held.has(shard + 1)) runs[runs.length - 1] += `–${shard}`;
  }
  return runs.join(" ") || "no shards";
}
const lastHoldingEnd = data.holdings.reduce((latest, hold) => Math.max(latest, hold.end), 0);

function drawGroupBand(c, band) {
  const top = laneTop(band);
  fillBox(c, colours.soft, 0, top, width, 1);
  for (const hold of data.holdings) {
    const [left, right] = visibleEnds(hold.start, hold.end);
    if (hold.group !== band.group || right < left) continue;
    c.fillStyle = colours[hold.is_frozen ? "c" : "good"];
    c.fillRect(left, top + 4 + hold.shard * SHARD_ROW, Math.max(right - left, 1), SHARD_ROW - 1);
  }
  setText(c, colours.text, 12, 700);
  labelBetween(c, `group ${band.group}`, 12, width, top + 12);
  if (!data.holdings.length) return;
  setText(c, colours.soft, 11);
  labelBetween(c, shardsAt(band.group, state.cursor), 12, gutter - 4, top + 29);
}
