// Drawing one frame of the matrix. Its cost depends on what is in sight, not on how many nodes there
// are: large cells are copies of a few drawn ones, small ones are pixels.
import { labelsOf } from './axis.js';
import { AFFECTED, DEGRADED, NONE, OK, STATES } from './format.js';
import { markOf } from './model.js';

const FORMS = 12; // the height in CSS pixels from which a cell has room for symbols

let image; // the pixels of the last frame
const sheet = document.createElement('canvas'); // where pixels are made before they are enlarged

/** paint draws a Matrix. */
export function paint(m) {
  const g = m.canvas.getContext('2d', { alpha: false }),
    scale = devicePixelRatio || 1,
    p = m.palette;
  g.setTransform(1, 0, 0, 1, 0, 0);
  g.fillStyle = p.sheet;
  g.fillRect(0, 0, m.canvas.width, m.canvas.height);
  g.setTransform(scale, 0, 0, scale, 0, 0);
  const n = m.items.length,
    s = m.size,
    wide = m.canvas.width / scale,
    high = m.canvas.height / scale;
  const sight = {
    i0: Math.floor(m.y / s),
    j0: Math.floor(m.x / m.cellWidth),
    i1: Math.min(n, Math.ceil((m.y + high - m.top) / s)),
    j1: Math.min(n, Math.ceil((m.x + wide - m.left) / m.cellWidth)),
  };
  g.save();
  g.beginPath();
  g.rect(m.left, m.top, wide - m.left, high - m.top);
  g.clip();
  if (s >= FORMS && !m.heat) forms(g, m, sight, scale);
  else pixels(g, m, sight);
  if (s >= FORMS && m.heat) numbers(g, m, sight);
  zones(g, m, sight);
  cursor(g, m);
  g.restore();
  labels(g, m, sight);
}

/** gapOf is the space between cells, which sets them apart from their own quadrants. */
const gapOf = m => Math.max(1, Math.min(10, Math.round(m.size / 7)));

function forms(g, m, sight, scale) {
  const { plane, kinds, old, roomy } = m,
    gap = gapOf(m),
    snap = v => Math.round(v * scale) / scale;
  const wide = Math.floor((m.cellWidth - gap) * scale),
    high = Math.floor((m.size - gap) * scale);
  const look = { wide, high, scale, kinds, old, roomy };
  for (let i = sight.i0; i < sight.i1; i++) {
    for (let j = sight.j0; j < sight.j1; j++) {
      const cell = plane.cell(i, j);
      const sprite = m.palette.sprite(
        { cell, lit: m.lit(i, j, cell), sum: plane.sum(i, j), only: onlyFamilies(m, i, j, cell) },
        look,
      );
      g.drawImage(sprite, snap(m.xOf(j) + gap / 2), snap(m.yOf(i) + gap / 2), wide / scale, high / scale);
    }
  }
}

/** onlyFamilies names, for each part of a cell, the family that alone has the state shown, or ''. */
function onlyFamilies({ plane: { model }, kinds, items }, i, j, cell) {
  const single = cell && !items[i].group && !items[j].group;
  return kinds.map(kind => (single ? model.onlyFamily(items[i].nodes[0], items[j].nodes[0], kind) : ''));
}

/** heatMark is the mark of the path kind whose round trips are shown. Those of affected paths stay visible. */
function heatMark(m, i, j) {
  const mark = markOf(m.plane.cell(i, j), m.heat.kind);
  return mark === AFFECTED ? OK : mark;
}

/** numbers writes each cell's round trip, or its state if that is not ok, where there is room. */
function numbers(g, m, sight) {
  const { palette: p, heat, items, cellWidth } = m,
    roomy = cellWidth >= 70;
  if (cellWidth < 30) return;
  g.font = `${roomy ? 13 : 10}px system-ui, sans-serif`;
  g.textAlign = 'center';
  g.textBaseline = 'middle';
  for (let i = sight.i0; i < sight.i1; i++) {
    for (let j = sight.j0; j < sight.j1; j++) {
      const mark = heatMark(m, i, j),
        ms = heat.at(items[i], items[j]);
      if (mark === NONE || (mark === OK && !ms)) continue;
      const trip = `${ms >= 10 ? Math.round(ms) : ms.toFixed(ms >= 1 ? 1 : 2)}${roomy ? ' ms' : ''}`;
      g.fillStyle = mark !== OK ? p.signs[mark] : p.heatShare(ms) > 0.55 ? p.sheet : p.text;
      g.fillText(
        ms && (mark === OK || mark === DEGRADED) ? trip : roomy ? STATES[mark] : ' ?~✕ –'[mark],
        m.xOf(j + 0.5),
        m.yOf(i + 0.5),
      );
    }
  }
}

/** pixels draws each cell as 2 × 2 pixels on a small sheet, which is then enlarged. */
function pixels(g, m, sight) {
  const { level } = m,
    step = 1 << level;
  const i0 = sight.i0 >> level,
    j0 = sight.j0 >> level,
    rows = Math.ceil(sight.i1 / step) - i0,
    cols = Math.ceil(sight.j1 / step) - j0;
  if (rows <= 0 || cols <= 0) return;
  const out = pixelsOf(2 * cols, 2 * rows),
    width = image.width;
  if (m.heat) heat(out, width, m, i0, j0, rows, cols);
  else states(out, width, m, level, i0, j0, rows, cols);
  if (sheet.width < width || sheet.height < image.height) Object.assign(sheet, { width, height: image.height });
  sheet.getContext('2d').putImageData(image, 0, 0, 0, 0, 2 * cols, 2 * rows);
  g.imageSmoothingEnabled = false;
  const [x, y] = [m.xOf(j0 * step), m.yOf(i0 * step)];
  g.drawImage(sheet, 0, 0, 2 * cols, 2 * rows, x, y, cols * step * m.cellWidth, rows * step * m.size);
  if (m.size >= 6) grid(g, m, sight);
}

/** pixelsOf returns the pixels of an image of at least so many, the last frame's if that will do. */
function pixelsOf(width, height) {
  const had = image ? image.width * image.height : 0;
  if (!had || image.width < width || image.height < height || had > 4 * width * height)
    image = new ImageData(width, height);
  return new Uint32Array(image.data.buffer);
}

function states(out, width, m, level, i0, j0, rows, cols) {
  const { palette, plane } = m,
    light = m.light?.pooled(level),
    affected = plane.affected.pooled(level),
    step = 1 << level,
    pool = plane.step === 1 ? plane.pooled(level) : null;
  const normal = m.old ? palette.old : palette.pixels,
    grouped = !level && plane.sums.size > 0,
    all = !!light || grouped;
  const quadrants = [0, 1, 2, 3].map(q => m.kinds[q] ?? m.kinds[0]);
  for (let i = 0; i < rows; i++) {
    const from = 2 * i * width,
      first = pool ? (i0 + i) * pool.size + j0 : 0;
    out.fill(normal[OK], from, from + 2 * cols); // most places are ok, and cost no more than this
    out.fill(normal[OK], from + width, from + width + 2 * cols);
    for (let j = 0; j < cols; j++) {
      const measured = pool ? pool.cells[first + j] : plane.worst((i0 + i) * step, (j0 + j) * step, step),
        cell = affected.apply(i0 + i, j0 + j, measured);
      if (!cell && !all) continue;
      const lit = light ? light.mask(i0 + i, j0 + j, cell) : -1,
        at = from + 2 * j;
      const sum = grouped ? plane.sum(i0 + i, j0 + j) : undefined,
        mixed = sum && palette.mix(sum);
      for (let q = 0; q < 4; q++) {
        const shift = 3 * quadrants[q],
          colours = lit === -1 || (lit >> shift) & 7 ? normal : palette.dim;
        out[at + (q >> 1) * width + (q & 1)] =
          mixed && colours === palette.pixels ? mixed[quadrants[q]] : colours[(cell >> shift) & 7];
      }
    }
  }
}

/** heat draws round trips of one path kind; what is not ok keeps its state's colour. */
function heat(out, width, m, i0, j0, rows, cols) {
  const {
    palette,
    heat: { at },
  } = m;
  for (let i = 0; i < rows; i++) {
    for (let j = 0; j < cols; j++) {
      const mark = heatMark(m, i0 + i, j0 + j),
        ms = at(m.items[i0 + i], m.items[j0 + j]);
      const colour =
          mark === OK && ms > 0 ? palette.heatPixel(ms) : mark === OK ? palette.dim[1] : palette.pixels[mark],
        p = 2 * i * width + 2 * j;
      out[p] = out[p + 1] = out[p + width] = out[p + width + 1] = colour;
    }
  }
}

/** rule adds a line above row i and one left of column i to the current path. */
function rule(g, m, i) {
  const n = m.items.length,
    x = Math.round(m.xOf(i)) - 0.5,
    y = Math.round(m.yOf(i)) - 0.5;
  g.moveTo(m.left, y);
  g.lineTo(m.xOf(n), y);
  g.moveTo(x, m.top);
  g.lineTo(x, m.yOf(n));
}

function grid(g, m, sight) {
  g.strokeStyle = m.palette.sheet;
  g.lineWidth = gapOf(m);
  g.beginPath();
  for (let i = Math.min(sight.i0, sight.j0); i <= Math.max(sight.i1, sight.j1); i++) rule(g, m, i);
  g.stroke();
}

/** zones draws a line where the zone changes. */
function zones(g, m, sight) {
  const { items } = m;
  if (!m.byZone || items.every(item => item.group)) return;
  g.strokeStyle = m.palette.soft;
  g.lineWidth = 1;
  g.beginPath();
  for (let i = Math.max(1, Math.min(sight.i0, sight.j0)); i < Math.max(sight.i1, sight.j1); i++) {
    if (items[i].zone !== items[i - 1].zone) rule(g, m, i);
  }
  g.stroke();
}

function cursor(g, m) {
  if (!m.cursor) return;
  g.strokeStyle = m.palette.accent;
  g.lineWidth = 2;
  g.strokeRect(m.xOf(m.cursor.j) + 1, m.yOf(m.cursor.i) + 1, Math.max(m.cellWidth - 2, 5), Math.max(m.size - 2, 5));
}

/** labels writes the names along both sides, as many as there is room for. */
function labels(g, m, sight) {
  const { items, palette: p } = m,
    under = m.hovered ?? m.cursor,
    font = `${m.size > 40 ? 13 : 12}px system-ui, sans-serif`;
  const style = (i, pointedAt) => {
    g.font = m.outliers.has(i) ? `600 ${font}` : font;
    g.fillStyle = pointedAt || items[i].hit ? p.accent : m.outliers.has(i) ? p.text : p.soft;
  };
  g.textBaseline = 'middle';
  g.textAlign = 'right';
  for (const i of m.named.rows.filter(i => m.yOf(i + 0.5) >= m.top && i < sight.i1)) {
    style(i, under?.i === i);
    g.fillText(title(g, m, i, m.left - 8), m.left - 4, m.yOf(i + 0.5), m.left - 4);
  }
  const angle = m.slanted ? Math.PI / 3 : 0,
    room = m.slanted ? (m.top - 12) / Math.sin(angle) : m.cellWidth - 8;
  g.textAlign = m.slanted ? 'left' : 'center';
  for (const j of m.named.columns.filter(j => m.xOf(j + 0.5) >= m.left && j < sight.j1)) {
    g.save();
    g.translate(m.xOf(j + 0.5), m.top - (m.slanted ? 5 : 9));
    g.rotate(-angle);
    style(j, under?.j === j);
    g.fillText(title(g, m, j, room), 0, 0, room);
    g.restore();
  }
  g.fillStyle = p.soft;
  g.font = '11px system-ui, sans-serif';
  g.textAlign = 'left';
  g.fillText('from \\ to', 0, 9);
}

/** title is the longest label that nearly fits, or else the shortest. The canvas condenses it. */
function title(g, m, i, room) {
  const forms = labelsOf(m.items[i], m.plane.model);
  return forms.find(form => g.measureText(form).width <= 1.15 * room) ?? forms.at(-1);
}
