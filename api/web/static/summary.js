// The state of the whole mesh, how fresh it is, and what it does not cover.
import { el, mark, show } from './dom.js';
import { FAMILIES, clock, count, number, span } from './format.js';

/** summary shows the headline. lost is set while the state cannot be fetched; at is the moment shown, '' for now. */
export function summary(model, lost, at) {
  const state = lost ? 'unknown' : model.verdict.state,
    extent = stateText(model, lost, at),
    text = !lost && model.agents.reporting && model.verdict.reason === 'finding' ? model.verdict.summary : extent,
    { failing } = model.total();
  show(document.getElementById('headline'), state + text, () => [mark(state), el('span', {}, text)]);
  document.getElementById('verdict').dataset.state = state;
  document.getElementById('extent').textContent = text === extent ? '' : extent;
  document.getElementById('fresh').textContent = lost ? '' : freshness(model, at);
  document.title = `${failing && !lost ? `${number(failing)} failing` : state} · netchecker`;
}

function stateText(model, lost, at) {
  const n = model.nodes.length,
    sum = model.total(),
    are = at ? 'were' : 'are';
  if (lost && at) return 'The state at that time is unknown.';
  if (lost) return n ? 'The current state is unknown: the server does not answer.' : 'The server does not answer.';
  if (!model.generated) return 'Loading…';
  if (!n) return at ? 'No agent was known then.' : 'No agent has reported yet.';
  const { state, reason, summary: text } = model.verdict;
  if (reason === 'observations') return text;
  if (['reports', 'diagnosis', 'absences'].includes(reason) || (reason === 'paths' && !model.agents.expected))
    return `The state is ${state}: ${text}.`;
  const paths = `${count(sum.total, 'path')} ${n === 1 ? 'on the only node' : `between ${count(n, 'node')}`}`;
  const isClean = sum.total > 0 && !sum.failing && !sum.degraded && sum.unknown <= model.excused;
  if (isClean && (state === 'ok' || reason === 'finding')) {
    const left = sum.unknown ? `; ${number(sum.unknown)} ${are} unknown because agents ${are} excused or have left` : '';
    if (sum.accepted) return `${number(sum.ok)} of ${paths} ${are} ok, ${number(sum.accepted)} accepted${left}.`;
    if (reason === 'finding') return `None of the ${paths} ${are} down${left}.`;
    return `${sum.unknown ? `${number(sum.ok)} of` : 'All'} ${paths} ${are} ok${left}.`;
  }
  const [first, ...rest] = ['failing', 'degraded', 'unknown'].filter(state => sum[state]);
  if (!sum.total) return 'There is no path to probe yet.';
  if (!first && model.coverage.state === 'complete') return `The state of the ${paths} is unknown.`;
  if (!first) return `Part of the cluster is not watched. No fault shows on the ${count(sum.total, 'probed path')}.`;
  const why = model.agents.reporting ? '' : ': no agent reports';
  if (sum.unknown === sum.total) return `The state of all ${paths} is unknown${why}.`;
  const others =
    first === 'unknown' ? ', the others ok' : rest.map(state => `, ${number(sum[state])} ${state}`).join('');
  const accepted = sum.accepted ? `, ${number(sum.accepted)} accepted` : '';
  return `${number(sum[first])} of ${paths} ${are} ${first}${accepted}${others}.${affectedFamily(model)}`;
}

function affectedFamily(model) {
  const affected = model.dualStack ? Object.keys(FAMILIES).filter(family => model.anyBad(family)) : [];
  return affected.length === 1 ? ` All of them use ${FAMILIES[affected[0]]}.` : '';
}

function freshness(model, at) {
  const { reporting, expected, oldest_report: oldest } = model.agents;
  if (!model.generated) return '';
  if (at) return `As it was at ${clock(model.generated)}.`;
  if (!model.nodes.length) return 'Start the agents, or look at their logs. They appear here as soon as they report.';
  const relayed = model.nodes.flatMap(node => [node.pod, node.host]).filter(agent => agent?.via).length;
  return [
    `${reporting === expected ? 'All' : `${number(reporting)} of`} ${count(expected, 'agent')} report`,
    oldest ? `, the oldest report is ${span(model.generated - Date.parse(oldest))} old` : '',
    relayed ? `; ${number(relayed)} only through a peer.` : '.',
    model.nodes.some(node => node.coarse)
      ? ' So many paths are not ok that cells show the worst of several destinations. Open a pair for its own state.'
      : '',
  ].join('');
}

/** coverage lists the gaps with their remedies, or hides the list when there are none. */
export function coverage(root, gaps) {
  const item = ({ blocking, summary, remedy }) =>
    el(
      'li',
      { class: blocking && 'blocking' },
      el('p', {}, mark(blocking ? 'unknown' : 'info'), el('b', {}, blocking ? 'Not watched. ' : 'Limited. '), summary),
      el('p', { class: 'remedy' }, remedy),
    );
  root.hidden = !gaps.length;
  show(root, JSON.stringify(gaps), () => el('ul', {}, gaps.map(item)));
}
