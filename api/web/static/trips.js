// Round trips: a chart of the last hour, and those between all nodes for the matrix.
import { get } from './api.js';
import { el, shape } from './dom.js';
import { clock, millis } from './format.js';

const WIDE = 400,
  HIGH = 36; // units of the drawing

/** tripsNote explains why there are no charts, or is ''. */
export function tripsNote({ note, times, series }) {
  if (note) return `No chart of round trips: ${note}.`;
  if (times.length < 2) return 'Charts of round trips appear after two samples.';
  return series.length ? '' : 'No round trip was measured in the last hour.';
}

/** tripChart draws the series of one path and family. at is the moment that is looked back at, if any. */
export function tripChart(trips, { path, family }, caption, label, at) {
  const s = trips.series.find(o => o.path === path && o.family === family);
  if (!s || trips.times.length < 2) return null;
  const times = trips.times.map(t => Date.parse(t)),
    known = s.rtt_ms.filter(v => v != null);
  const low = Math.min(...known),
    high = Math.max(...known),
    first = clock(times[0]),
    last = clock(times.at(-1));
  const range = !known.length ? 'no reply' : low === high ? millis(low) : `${millis(low)} to ${millis(high)}`;
  const text = range + (s.failing.length ? `, failing in ${s.failing.length} of ${times.length} samples` : '');
  return el(
    'figure',
    { class: 'trips' },
    el('figcaption', {}, `${caption}: ${text}`),
    draw(times, s, high, trips.step_seconds * 1000, at, `${label}, from ${first} to ${last}: ${text}.`),
    el('div', { class: 'axis' }, el('span', {}, first), el('span', {}, last)),
  );
}

function draw(times, s, high, step, at, label) {
  const first = times[0],
    whole = Math.max(1, times.at(-1) - first);
  const x = t => (4 + ((WIDE - 8) * (t - first)) / whole).toFixed(1),
    y = v => (HIGH - 4 - ((HIGH - 8) * v) / high).toFixed(1);
  const svg = shape('svg', {
    viewBox: `0 0 ${WIDE} ${HIGH}`,
    preserveAspectRatio: 'none',
    role: 'img',
    'aria-label': label,
  });
  const width = Math.max(2, ((WIDE - 8) * step) / whole);
  for (const n of s.failing)
    svg.append(shape('rect', { class: 'lost', x: x(times[n]) - width / 2, width, height: HIGH }));
  for (const line of lines(times, s.rtt_ms, step)) {
    const points = line.map(n => `${x(times[n])},${y(s.rtt_ms[n])}`);
    // A single point would be invisible.
    if (line.length === 1) points.unshift(`${x(times[line[0]]) - 4},${y(s.rtt_ms[line[0]])}`);
    svg.append(shape('polyline', { class: 'trip', points: points.join(' ') }));
  }
  if (at && at >= first && at <= times.at(-1))
    svg.append(shape('line', { class: 'then', x1: x(at), x2: x(at), y1: 0, y2: HIGH }));
  return svg;
}

/** lines splits the moments where nothing is known: a line across a gap would claim to know. */
function lines(times, values, step) {
  const out = [];
  values.forEach((v, n) => {
    if (v == null) return;
    if (!n || values[n - 1] == null || times[n] - times[n - 1] > 2 * step) out.push([]);
    out.at(-1).push(n);
  });
  return out;
}

/** roundTrips fetches those of one path kind, and returns a function from two items to ms, or 0 if not known. */
export async function roundTrips(path, family) {
  const body = await get('latency', { path, family });
  const index = new Map(body.nodes.map((name, i) => [name, i]));
  const rows = body.rows.map(atob);
  return (from, to) => {
    const byte = rows[index.get(from.name)]?.charCodeAt(index.get(to.name) ?? -1);
    return byte ? 2 ** ((byte - 1) / 10.5) / 1000 : 0;
  };
}
