// The agents of a node or pair, and how their nodes differ from healthy ones. Both come from /api/v1/explain.
import { el, nodeLink, note, part, status, table } from './dom.js';
import { count, span } from './format.js';

const REPORTS = { reporting: 'ok', stale: 'failing', absent: 'failing' };

export const agentStatus = state => status(REPORTS[state] ?? 'unknown', state);

export function agents(explanation) {
  const now = Date.parse(explanation.generated_at);
  const ago = at => (at ? `${span(now - Date.parse(at))} ago` : 'never');
  const rows = explanation.agents.map(a => [
    nodeLink(a.node),
    a.network,
    [agentStatus(a.state), a.address && ` at ${a.address}`, a.doubt && `; failed its self-check: ${a.doubt}`],
    [ago(a.last_report), a.via && ` through ${a.via}`],
    [ago(a.evidence_at), a.missing.length > 0 && ` except ${a.missing.join('; ')}`],
  ]);
  return part('Agents', table('Agents', ['node', 'network', 'agent', 'last report', 'evidence read'], rows));
}

export function differences({ compared, different, same }, fold) {
  const title = 'Different from healthy nodes';
  if (!compared) return part(title, note('Nothing to compare: evidence is missing from here or from healthy nodes.'));
  const rows = different.map(d => [
    `${d.node}/${d.network}`,
    d.fact,
    d.value || 'absent',
    `${d.usual || 'absent'} (${d.have} of ${d.of})`,
  ]);
  const equal = same.reduce((sum, s) => sum + s.facts, 0);
  const examples = s => `${s.examples.join(', ')}${s.facts > s.examples.length ? ', …' : ''}`;
  const items = same.map(s => el('li', {}, `${s.node}/${s.network}, ${s.sort}: ${examples(s)}`));
  return part(
    `${title} (${compared} compared)`,
    rows.length ? table(title, ['node', 'fact', 'here', 'elsewhere'], rows) : note('No difference.'),
    equal > 0 &&
      fold('same', false, `As on healthy nodes: ${count(equal, 'fact')}`, el('ul', { class: 'same' }, items)),
  );
}
