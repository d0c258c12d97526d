// Short forms of names that stay distinct.
const LONGEST = 26; // a longer name is never a label

/** shortForms maps each name to its labels, the longest first: without its domain, then only the words and at last
 * only the characters at which it differs from other names. Each label keeps the end. */
export function shortForms(names) {
  const hosts = names.map(name => name.replace(/\.[a-z]\S*/g, '')),
    bases = new Set(hosts).size === names.length ? hosts : names,
    sorted = bases.toSorted(),
    shared = new Set(sorted.slice(1).map((name, i) => commonPrefix(name, sorted[i]))),
    lengths = [...new Set([...shared].map(prefix => prefix.length))];
  const forms = name => {
    const differences = lengths.filter(at => shared.has(name.slice(0, at)));
    const keep = (part, start) => {
      const end = start + part.length;
      return end === name.length || differences.some(at => at >= start && at < end) ? part : '…';
    };
    const elide = parts => name.replace(parts, keep).replace(/…+/g, '…');
    return [name, elide(/[^-.]*[-.]|.+/g), elide(/.{1,4}$|./g)].slice(name.length > LONGEST ? 1 : 0);
  };
  return new Map(names.map((name, i) => [name, forms(bases[i])]));
}

function commonPrefix(a, b) {
  let n = 0;
  while (n < a.length && a[n] === b[n]) n++;
  return a.slice(0, n);
}
