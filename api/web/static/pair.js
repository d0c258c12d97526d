// The card of a pair: its paths with four probes each, the opposite direction, both ends and recent changes.
import { agents, differences } from './agents.js';
import { get } from './api.js';
import { el, link, mark, nodeLink, note, part, status, table } from './dom.js';
import { covers, evidence, findingLinks, isAbout } from './findings.js';
import { AFFECTED_WORDS, byPath, clock, count, millis, pathWords, percent, since, words } from './format.js';
import { locked } from './password.js';
import { tripChart, tripsNote } from './trips.js';

const PROBES = ['udp', 'mtu', 'tcp', 'icmp'];
const FLOWS = 16; // source ports of an agent
const CHANGES = 12;

/** pairCard is a subject for Card. at is the moment shown, '' for now. */
export function pairCard(model, from, to, at) {
  const reverse = { from: to, to: from };
  return {
    key: JSON.stringify([from, to, at, model.brief]),
    title: () => [
      el('h2', {}, nodeLink(from), ' → ', nodeLink(to)),
      from !== to && link('⇄ reverse', reverse, { class: 'reverse', 'aria-label': `Reverse: from ${to} to ${from}` }),
    ],
    current: () => (model.brief ? brief(model, from, to, at) : get('explain', { source: from, destination: to, at })),
    history: () => history({ source: from, destination: to }, at),
    draw: (current, past, fold) => draw(current, past, fold, { from, to, at, model }),
  };
}

/** brief returns the part of an explanation that needs no password. */
async function brief(model, from, to, at) {
  const ask = (source, destination) => get('matrix', { source, destination, state: 'all', at });
  const [there, back] = await Promise.all([ask(from, to), from !== to && ask(to, from)]);
  const findings = model.open.filter(f => covers(model, f, from, to) || isAbout(f, from) || isAbout(f, to));
  return { brief: true, generated_at: there.generated_at, pairs: [...there.pairs, ...(back.pairs ?? [])], findings };
}

async function history(pair, at) {
  const [{ changes }, trips] = await Promise.all([
    get('history', { ...pair, limit: 1000, until: at }).catch(() => ({ changes: [] })), // history can be switched off
    get('latency/history', pair).catch(e => ({ times: [], series: [], note: e.message })),
  ]);
  return { changes: changes.slice(-CHANGES).reverse(), trips };
}

function draw(current, past, fold, { from, to, at, model }) {
  const now = Date.parse(current.generated_at);
  const name = p => pathWords(p.path, model.dualStack && p.family);
  const paths = current.pairs.filter(p => !model.family || p.family === model.family).sort(byPath);
  const there = paths.filter(p => p.source === from),
    back = paths.filter(p => p.source !== from);
  const findings = current.findings.filter(f => covers(model, f, from, to)),
    others = current.findings.filter(f => !covers(model, f, from, to));
  const facts = findings.flatMap(f => f.evidence ?? []).filter(f => !f.node || f.node === from || f.node === to);
  const chart = p =>
    past && tripChart(past.trips, p, 'round trip', `Round trips from ${from} to ${to}, ${name(p)}`, at && now);
  return [
    note(at ? `As it was at ${clock(now)}.` : `As of ${clock(now)}.`, ' ', past && tripsNote(past.trips)),
    findingLinks(findings),
    !there.length && el('p', {}, 'There is no path between these two.'),
    el(
      'div',
      { class: 'columns' },
      there.map(p => path(p, name(p), now, chart(p))),
    ),
    el(
      'div',
      { class: 'columns' },
      back.length > 0 && opposite(back, name),
      at && note('Agents’ evidence is not kept in the history.'),
      !at && !current.brief && [agents(current), differences(current, fold)],
      current.brief && locked('The evidence and the nodes’ settings'),
      facts.length > 0 && part('Evidence of the findings', evidence(facts)),
      others.length > 0 && part('Also found, but not on these paths', findingLinks(others)),
    ),
    past?.changes.length > 0 &&
      fold(
        'changes',
        false,
        `The last ${count(past.changes.length, 'change')}`,
        table(
          'Changes',
          ['time', 'path', 'from', 'to'],
          past.changes.map(c => [clock(c.at), name(c), status(c.from), status(c.state)]),
        ),
      ),
  ];
}

function path(p, name, now, chart) {
  const lost = p.reason ?? direction(p),
    state = p.state === 'ok' && p.findings ? status('affected', AFFECTED_WORDS) : status(p.state);
  return el(
    'section',
    { class: `path ${p.state}` },
    el('h3', {}, name, el('small', {}, state, p.accepted && status('accepted'), ` ${since(p.since, now)}`)),
    lost && el('p', { class: 'direction' }, lost),
    table(
      `Probes, ${name}`,
      ['probe', 'state', 'lost', 'there', 'back', 'round trip', 'note'],
      PROBES.map(kind => probe(kind, p.probes[kind])),
      [2, 3, 4, 5],
    ),
    flows(p.probes.udp),
    chart,
  );
}

/** direction describes where packets are lost, as far as that is known. */
function direction({ source: from, destination: to, probes: { udp } }) {
  if (udp.state !== 'failing' && udp.state !== 'degraded') return '';
  const there = udp.forward_loss ?? 0,
    back = udp.return_loss ?? 0;
  if (there >= 0.05 && back >= 0.05)
    return `${percent(there)} get lost on the way there, ${percent(back)} on the way back.`;
  if (there >= 0.05)
    return `${there >= 0.995 ? 'All' : percent(there)} of the requests get lost on the way from ${from} to ${to}.`;
  if (back >= 0.05)
    return `Requests reach ${to}; ${back >= 0.995 ? 'all' : percent(back)} of the replies get lost on the way back.`;
  return udp.state === 'failing' ? `Nothing comes back; whether requests reach ${to} is not known.` : '';
}

const losses = s => [s.loss, s.forward_loss, s.return_loss].map(share => (share == null ? '–' : percent(share)));

function probe(kind, s) {
  const size = s.max_bytes ? `up to ${s.max_bytes} bytes pass` : s.state === 'ok' && 'full size passes';
  const notes = [s.error && words(s.error), kind === 'mtu' && size].filter(Boolean).join('; ');
  const trip = s.rtt_ms == null || s.state === 'failing' ? '–' : millis(s.rtt_ms); // it predates the failure
  return [kind, status(s.state), ...losses(s), trip, notes];
}

/** flows shows each source port, if some of them lose everything and others nothing. */
function flows(udp) {
  const dead = new Set(udp.dead_flows);
  if (!dead.size || dead.size === FLOWS) return null;
  const label = `by source port: ${[...dead].map(n => n + 1).join(', ')} of ${FLOWS} lose everything`;
  const flow = (_, n) =>
    dead.has(n) ? mark('failing', `flow ${n + 1}: loses everything`) : mark('ok', `flow ${n + 1}: passes`);
  return el(
    'p',
    { class: 'flows' },
    el('span', { role: 'img', 'aria-label': label }, Array.from({ length: FLOWS }, flow)),
    ` ${dead.size} of ${FLOWS} source ports lose everything, always the same ones.`,
  );
}

function opposite(paths, name) {
  const title = `Opposite direction, ${paths[0].source} → ${paths[0].destination}`;
  const rows = paths.map(p => [name(p), status(p.state), ...losses(p.probes.udp)]);
  return el(
    'section',
    { class: 'part back' },
    el('h3', {}, title),
    table(title, ['path', 'state', 'lost', 'there', 'back'], rows, [2, 3, 4]),
  );
}
