// What stands below the matrix: the key to its cells, and the number of paths in each state.
import { el, show, status, table } from './dom.js';
import { AFFECTED_WORDS, KINDS, READ, number, pathWords } from './format.js';
import { HEAT_RANGE } from './marks.js';

const STATES = ['ok', 'degraded', 'failing', 'unknown'];
const statesOf = model => (model?.total().accepted ? [...STATES, 'accepted'] : STATES);

/** legend explains what the matrix shows at present. */
export function legend(root, { palette, heat, items, kinds, plane }) {
  const families = plane?.model.layers.length > 1;
  const groups = items.some(item => item.group);
  const states = statesOf(plane?.model);
  const affected = plane?.model.affecting.length > 0;
  show(root, JSON.stringify([!!heat, states, affected, groups, families, kinds, palette.sheet]), () => [
    heat ? ramp(palette) : kinds.length > 1 && quadrants(),
    el(
      'p',
      {},
      states.slice(heat ? 1 : 0).map(state => status(state)),
      affected && !heat && status('affected', AFFECTED_WORDS),
    ),
    affected && el('p', {}, '◆ before a name marks the nodes that the finding names.'),
    families && heat && el('p', {}, 'A cell shows the slower of IPv4 and IPv6.'),
    families && !heat && el('p', {}, 'A cell shows the worse of IPv4 and IPv6, and names it if they differ.'),
    groups &&
      !heat &&
      el(
        'p',
        {},
        'A group (▸) is filled from below by the share of its paths in each state. Small shares are enlarged.',
      ),
    el('p', {}, 'Rows send, columns receive. Click a cell for the pair, or a name for the node.'),
    el(
      'p',
      { class: 'pooled' },
      'At this size a mark stands for several pairs and shows the worst. Ctrl + wheel or a pinch zooms in.',
    ),
  ]);
}

const quadrants = () =>
  el(
    'div',
    { class: 'quadrants', role: 'group', 'aria-label': 'The four parts of a cell' },
    READ.map(kind => el('span', {}, pathWords(KINDS[kind]))),
  );

function ramp(palette) {
  const [low, high] = HEAT_RANGE,
    image = new ImageData(120, 1),
    pixels = new Uint32Array(image.data.buffer);
  for (let x = 0; x < pixels.length; x++)
    pixels[x] = palette.heatPixel(low * (high / low) ** (x / (pixels.length - 1)));
  const strip = el('canvas', { class: 'ramp', width: image.width, height: 1 });
  strip.getContext('2d').putImageData(image, 0, 0);
  return el('p', {}, `Round trip: ${low} ms`, strip, `${high} ms`);
}

export function counts(root, model) {
  const states = statesOf(model);
  const cell = (state, n) => (n && state !== 'ok' ? status(state, number(n)) : number(n));
  const row = kind => [pathWords(kind), ...states.map(state => cell(state, model.paths[kind]?.[state] ?? 0))];
  show(root, JSON.stringify([model.paths, model.dualStack]), () =>
    table(
      'Paths by kind and state',
      [model.dualStack ? 'IPv4 and IPv6' : 'paths', ...states],
      model.kinds.map(k => row(KINDS[k])),
      [1, 2, 3, 4, 5],
    ),
  );
}
