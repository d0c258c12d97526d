// The tab of loss and latency: charts over time and the worst nodes and zones, from /api/v1/probes.
import { Poll, get } from './api.js';
import { el, link, note, part, status, table, update } from './dom.js';
import { millis, number, percent } from './format.js';
import { lossClass, lossOf, smokeChart, smokeLegend } from './smoke.js';

const STEPS = new Map([
  ['6h', '2m'],
  ['24h', '5m'],
]); // of the ranges besides the last hour
const REFRESH = 15000,
  LONG_REFRESH = 60000; // ms

/** LossTab shows the cluster or view.zone, and the node view.plot or else the worst one. */
export class LossTab {
  constructor(form, root, view) {
    Object.assign(this, { fields: form.elements, root, view });
    form.addEventListener('change', ({ target }) => view.set({ [target.name]: target.value.trim() }));
  }

  /** show is called on every change while the tab is open. */
  show() {
    const { view, fields } = this,
      at = view.around || view.at;
    const range = !at && STEPS.has(view.range) ? { since: view.range, step: STEPS.get(view.range) } : { at };
    const key = JSON.stringify([range, view.sort, view.zone, view.plot]);
    if (key !== this.key) {
      this.key = key;
      this.poll = new Poll(
        () => request(range, view),
        () => this.draw(),
      );
      for (const field of fields) field.value = view[field.name];
      fields.range.disabled = !!at;
      if (!this.root.firstChild) this.draw();
    }
    this.poll.refresh(range.step ? LONG_REFRESH : REFRESH);
  }

  draw() {
    const { data, error } = this.poll,
      { around, zone, plot } = this.view;
    update(this.root, [
      note((around || zone || plot) && link('Clear the selection', { around: '', zone: '', plot: '' })),
      data ? content(data) : note(error ? `Loss and latency are unknown: ${error}.` : 'Loading…'),
    ]);
  }
}

async function request(range, { sort, zone, plot }) {
  const area = await get('probes', { ...range, sort, zone });
  const name = plot || area.nodes[0]?.node;
  return { area, node: name && (await get('probes', { ...range, node: name, limit: 1 })) };
}

function content({ area, node }) {
  return [
    el('div', { class: 'columns' }, smokeChart(area), node && smokeChart(node)),
    smokeLegend(),
    area.nodes.length > 0
      ? ranking('node', area.nodes, area.cluster, place => link(place.node, { plot: place.node }))
      : note('A minute appears when it has ended.'),
    area.zones.length > 1 &&
      ranking('zone', area.zones, area.cluster, place => link(place.zone, { zone: place.zone, plot: '' })),
    area.cluster?.lost > 0 &&
      note('A probe is a request and its reply. It counts at both ends, so the peers of a faulty node lose some too.'),
  ];
}

function ranking(noun, places, cluster, linkTo) {
  const heads = [noun, 'loss', 'lost', 'of all losses', 'late', 'sent', 'median', 'highest p99', 'time counted'];
  const rows = places.map(({ probes, ...place }) => [
    linkTo(place),
    status(lossClass(probes), percent(lossOf(probes))),
    number(probes.lost),
    cluster?.lost ? percent(Math.min(1, probes.lost / cluster.lost)) : '–',
    number(probes.late),
    number(probes.sent),
    ...['median', 'p99'].map(name => (probes.rtt_ms ? millis(probes.rtt_ms[name]) : '–')),
    percent(probes.coverage),
  ]);
  return part(`Worst ${noun}s`, table(`Worst ${noun}s`, heads, rows, [2, 3, 4, 5, 6, 7, 8]));
}
