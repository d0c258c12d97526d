// The card of a node: its findings, paths, round trips, services, agents and differences from healthy nodes.
import { agents, differences } from './agents.js';
import { get } from './api.js';
import { el, note, part, table, tally } from './dom.js';
import { findingLinks, isAbout } from './findings.js';
import { KINDS, STATES, byPath, clock, count, pathWords } from './format.js';
import { pairTable } from './lists.js';
import { isBad, markOf } from './model.js';
import { locked } from './password.js';
import { serviceTable } from './services.js';
import { smokeChart, smokeLegend } from './smoke.js';
import { tripChart, tripsNote } from './trips.js';

/** nodeCard is a subject for Card. at is the moment shown, '' for now. */
export function nodeCard(model, node, at) {
  const zone = model.nodes[model.index.get(node)]?.zone;
  return {
    key: JSON.stringify([node, at, model.brief]),
    title: () => el('h2', {}, node, zone && el('small', {}, ` ${zone}`)),
    current: async () => (at ? [] : Promise.all([!model.brief && get('explain', { node }), get('services', { node })])),
    history: () =>
      Promise.all([
        get('latency/node', { node }).catch(e => ({ times: [], series: [], note: e.message })),
        get('probes', { node, at, limit: 1 }).catch(e => ({ error: e.message })),
      ]),
    draw: (current, history, fold) => draw(current, history ?? [], fold, { node, at, model }),
  };
}

function draw([explanation, services], [trips, probes], fold, { node, at, model }) {
  const i = model.index.get(node);
  if (i === undefined) return note(`${node} ${at ? 'was' : 'is'} not in the mesh.`);
  const own = model.open.filter(f => isAbout(f, node));
  const others = model.open.filter(f => !own.includes(f) && touches(f, node));
  const bad = badPairs(model, i);
  return [
    note(
      at
        ? `As it was at ${clock(model.generated)}. Services and evidence are not kept in the history.`
        : `As of ${clock((explanation || services).generated_at)}.`,
    ),
    model.nodes[i].reason && note(model.nodes[i].reason),
    findingLinks(own),
    el(
      'div',
      { class: 'columns' },
      part(
        'Paths',
        pathTable(model, i),
        bad.length > 0 && fold('pairs', bad.length <= 12, `${count(bad.length, 'pair')} not ok`, pairTable(model, bad)),
        others.length > 0 && [note('Findings elsewhere that affect these paths:'), findingLinks(others)],
      ),
      part('Median round trip to other nodes', trips && roundTrips(model, trips, at)),
      explanation && [differences(explanation, fold), agents(explanation)],
      !at && model.brief && locked('The node’s settings and agents'),
    ),
    probes &&
      part('Loss and latency', probes.error ? note(`Unknown: ${probes.error}.`) : [smokeChart(probes), smokeLegend()]),
    services && part('Services', serviceTable(services, true)),
  ];
}

const touches = (finding, node) =>
  finding.paths?.some(s => [s.source, s.destination].some(end => !end || end === node));

/** pathTable counts the paths of node i by kind, family and direction. Those within the node count as outgoing. */
function pathTable(model, i) {
  const rows = [];
  for (const family of model.layers) {
    for (const kind of model.kinds) {
      const outgoing = {},
        incoming = {};
      const add = (counts, cell) => {
        const state = STATES[markOf(cell, kind)];
        counts[state] = (counts[state] ?? 0) + 1;
      };
      for (let j = 0; j < model.nodes.length; j++) {
        add(outgoing, model.cell(i, j, family));
        if (j !== i) add(incoming, model.cell(j, i, family));
      }
      rows.push([pathWords(KINDS[kind], family), tally(outgoing), tally(incoming)]);
    }
  }
  return table('Paths', ['path', 'outgoing', 'incoming'], rows);
}

function badPairs(model, i) {
  const outgoing = model.nodes.map((_, j) => [i, j, model.cell(i, j)]);
  const incoming = model.nodes.map((_, j) => [j, i, model.cell(j, i)]).filter(([j]) => j !== i);
  return [...outgoing, ...incoming].filter(pair => isBad(model.judged(...pair)));
}

function roundTrips(model, trips, at) {
  const series = trips.series.filter(s => !model.family || s.family === model.family).sort(byPath);
  const why = tripsNote(trips);
  if (why) return note(why);
  return series.map(s => {
    const name = pathWords(s.path, model.dualStack && s.family);
    return tripChart(trips, s, name, `Median round trip, ${name}`, at && model.generated);
  });
}
