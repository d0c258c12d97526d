// How a cell looks: four quadrants, row for row host and pod as the sender, column for column host
// and pod as the receiver. Each state has a colour and a form of its own.
import { ACCEPTED, AFFECTED, DEGRADED, FAILING, KINDS, NONE, OK, UNKNOWN, pathWords } from './format.js';
import { markOf } from './model.js';

export const HEAT_RANGE = [0.02, 300]; // ms

const PILE = [FAILING, DEGRADED, UNKNOWN, AFFECTED, ACCEPTED, OK]; // from the bottom up

/** strips says how many of the pixels of a quadrant each state of PILE gets: its share of the paths, but some
 * where there is any path at all. */
function strips(counts, side) {
  const total = PILE.reduce((sum, mark) => sum + counts[mark], 0),
    least = Math.max(side < 8 ? 1 : 2, Math.round(side / 6));
  const out = PILE.map(mark => counts[mark] && Math.max(least, Math.round((side * counts[mark]) / total)));
  out[out.indexOf(Math.max(...out))] += side - out.reduce((a, b) => a + b); // the largest gives what the small ones got
  return out;
}

/** Palette reads the colours that the style sheet chose for light or dark. */
export class Palette {
  constructor(element) {
    const style = getComputedStyle(element),
      read = name => style.getPropertyValue(name).trim();
    this.states = ['--ok', '--unknown', '--degraded', '--failing', '--sheet', '--accepted', '--affected'].map(read);
    this.signs = ['--ok-sign', '--unknown-sign', '--degraded-sign', '--failing-sign', '--sheet', '--soft'].map(read);
    this.signs[AFFECTED] = read('--affected-sign');
    this.sheet = read('--sheet');
    this.text = read('--text');
    this.soft = read('--soft');
    this.line = read('--line');
    this.accent = read('--accent');
    this.heat = [read('--cold'), read('--hot')].map(rgb);
    // Without room for a symbol, an affected path differs from an ok one by its brightness.
    this.pixels = this.states.map((c, s) => pixel(rgb(s === AFFECTED ? this.signs[s] : c)));
    const paper = rgb(this.sheet);
    this.dim = this.states.map(c => pixel(blend(rgb(c), paper, 0.78)));
    const grey = rgb(this.states[UNKNOWN]);
    this.old = this.states.map((c, s) =>
      s === NONE ? pixel(paper) : pixel(blend(rgb(c), grey, s === OK ? 0.75 : 0.4)),
    );
    this.sprites = new Map();
    this.mixed = new WeakMap();
  }

  /** sprite returns a cached drawing of a cell; draw describes the arguments. */
  sprite(content, look) {
    const { cell, lit, sum, only } = content;
    const key = [cell, lit, only, sum?.map(counts => strips(counts, look.high)), Object.values(look)].join(' ');
    let sprite = this.sprites.get(key);
    if (!sprite) {
      if (this.sprites.size > 500) this.sprites.clear();
      sprite = Object.assign(document.createElement('canvas'), { width: look.wide, height: look.high });
      this.draw(sprite.getContext('2d'), content, look);
      this.sprites.set(key, sprite);
    }
    return sprite;
  }

  /** draw draws a cell as one tile with a part for each path kind, in device pixels. lit masks the parts that are not
   * dimmed, sum counts the paths of a group, and only names the family to which each part's state is limited. */
  draw(g, { cell, lit, sum, only }, { wide, high, scale, kinds, old, roomy }) {
    const alike = kind => markOf(cell, kind) === markOf(cell, kinds[0]) && markOf(lit, kind) === markOf(lit, kinds[0]);
    const parts = !sum && !roomy && kinds.every(alike) ? kinds.slice(0, 1) : kinds,
      across = Math.sqrt(parts.length);
    const edge = (length, n) => Math.round((length * n) / across);
    const tile = new Path2D();
    tile.roundRect(0, 0, wide, high, Math.min(6 * scale, high / 8));
    g.clip(tile);
    parts.forEach((kind, q) => {
      const mark = markOf(cell, kind),
        shown = old && mark === OK ? UNKNOWN : mark;
      const column = q % across,
        row = Math.floor(q / across),
        x = edge(wide, column),
        y = edge(high, row);
      const w = edge(wide, column + 1) - x,
        h = edge(high, row + 1) - y;
      if (mark === NONE) return;
      g.save();
      g.globalAlpha = (markOf(lit, kind) ? 1 : 0.22) * (old ? 0.75 : 1);
      if (sum) this.pile(g, sum[kind], x, y, w, h, old);
      else if (roomy) this.labelled(g, shown, `${pathWords(KINDS[kind])} ${only[q]}`, x, y, w, h, scale);
      else this.quadrant(g, shown, x, y, w, h);
      g.restore();
    });
    const families = new Set(only.filter((_, q) => markOf(cell, kinds[q]) % NONE !== OK));
    const [family] = families;
    if (!roomy && families.size === 1 && family && wide >= 24 * scale)
      this.badge(g, family.slice(2), wide / 2, high / 2, scale);
    g.strokeStyle = this.soft;
    g.globalAlpha = 0.3;
    g.lineWidth = 2 * scale; // half of it is clipped
    g.stroke(tile);
  }

  /** badge writes two letters on a plain background. */
  badge(g, text, x, y, scale) {
    g.fillStyle = this.sheet;
    g.fillRect(Math.round(x - 8 * scale), Math.round(y - 5 * scale), 16 * scale, 10 * scale);
    Object.assign(g, {
      fillStyle: this.text,
      font: `${10 * scale}px system-ui, sans-serif`,
      textAlign: 'center',
      textBaseline: 'middle',
    });
    g.fillText(text, x, y + scale);
  }

  /** labelled draws a part with its symbol at the left and a text beside it. */
  labelled(g, mark, text, x, y, wide, high, scale) {
    const side = 18 * scale,
      pad = 5 * scale;
    g.save();
    g.fillStyle = this.states[mark];
    if (mark === DEGRADED || mark === UNKNOWN) g.globalAlpha *= 0.35;
    g.fillRect(x, y, wide, high);
    g.restore();
    g.fillStyle = mark === OK || mark === FAILING ? this.signs[mark] : this.text;
    g.font = `${mark === OK ? 400 : 600} ${12 * scale}px system-ui, sans-serif`;
    g.textBaseline = 'middle';
    g.fillText(text, x + side + 2 * pad, y + high / 2, wide - side - 3 * pad);
    if (mark !== OK) this.quadrant(g, mark, x + pad, Math.round(y + (high - side) / 2), side, side);
  }

  /** pile draws of many paths each state as high as its share. */
  pile(g, counts, x, y, wide, side, old) {
    let bottom = y + side;
    strips(counts, side).forEach((high, n) => {
      if (!high) return;
      g.save();
      this.quadrant(g, old && PILE[n] === OK ? UNKNOWN : PILE[n], x, (bottom -= high), wide, high);
      g.restore();
    });
  }

  quadrant(g, mark, x, y, wide, high) {
    const side = Math.min(wide, high),
      cx = x + wide / 2,
      cy = y + high / 2;
    g.fillStyle = this.states[mark];
    g.strokeStyle = this.signs[mark];
    g.lineWidth = Math.max(1, side / 7);
    g.beginPath();
    g.rect(x, y, wide, high);
    g.clip();
    if (mark === DEGRADED) {
      // half of it
      g.globalAlpha *= 0.35;
      g.fillRect(x, y, wide, high);
      g.globalAlpha /= 0.35;
      g.beginPath();
      g.moveTo(x, y);
      g.lineTo(x + wide, y + high);
      g.lineTo(x, y + high);
      g.fill();
      return;
    }
    g.fillRect(x, y, wide, high);
    g.beginPath();
    if (mark === FAILING && side > 4) {
      const arm = side * 0.26;
      g.moveTo(cx - arm, cy - arm);
      g.lineTo(cx + arm, cy + arm);
      g.moveTo(cx + arm, cy - arm);
      g.lineTo(cx - arm, cy + arm);
    } else if (mark === ACCEPTED && side > 4) {
      g.moveTo(cx - side / 4, cy);
      g.lineTo(cx + side / 4, cy);
    } else if (mark === AFFECTED) {
      const arm = Math.min(side * 0.36, 6 + side / 8);
      g.moveTo(cx - arm, cy);
      g.lineTo(cx, cy - arm);
      g.lineTo(cx + arm, cy);
      g.lineTo(cx, cy + arm);
      g.fillStyle = this.signs[mark];
      g.fill();
      return;
    } else if (mark === UNKNOWN) {
      const step = Math.max(3, Math.min(10, side / 3));
      g.lineWidth = Math.max(1, step / 4);
      for (let d = -high; d < wide; d += step) {
        g.moveTo(x + d, y + high);
        g.lineTo(x + d + high, y);
      }
    }
    g.stroke();
  }

  /** mix is the colour of each kind of a sum of paths, where a place is too small to be filled by share:
   * the mean of all, drawn towards the worst, so that one path in a thousand is still seen. */
  mix(sum) {
    let out = this.mixed.get(sum);
    if (!out) {
      out = sum.map(counts => {
        const worst = PILE.find(mark => counts[mark]);
        if (worst === undefined) return this.pixels[NONE];
        const total = PILE.reduce((n, mark) => n + counts[mark], 0),
          colours = PILE.map(mark => rgb(this.states[mark]));
        const mean = [0, 1, 2].map(c => PILE.reduce((v, mark, n) => v + (colours[n][c] * counts[mark]) / total, 0));
        return pixel(blend(mean, rgb(this.states[worst]), 0.35));
      });
      this.mixed.set(sum, out);
    }
    return out;
  }

  /** heatShare places a round trip in ms on the logarithmic colour scale, from 0 to 1. */
  heatShare(ms) {
    const [low, high] = HEAT_RANGE;
    return Math.min(1, Math.max(0, Math.log(ms / low) / Math.log(high / low)));
  }

  heatPixel(ms) {
    return pixel(blend(this.heat[0], this.heat[1], this.heatShare(ms)));
  }
}

const probe = document.createElement('canvas').getContext('2d', { willReadFrequently: true });

/** rgb takes any colour that the browser knows. */
function rgb(colour) {
  probe.fillStyle = colour;
  probe.fillRect(0, 0, 1, 1);
  return [...probe.getImageData(0, 0, 1, 1).data.slice(0, 3)];
}

const blend = (a, b, share) => a.map((v, i) => Math.round(v + (b[i] - v) * share));

/** pixel is a colour as ImageData holds it, read as one number. */
function pixel([r, g, b]) {
  const four = new Uint8Array([r, g, b, 255]);
  return new Uint32Array(four.buffer)[0];
}
