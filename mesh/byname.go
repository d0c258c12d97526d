package mesh

import (
	"cmp"
	"iter"
	"math/bits"
	"slices"
	"strings"
	"unicode"

	"netchecker/probe"
)

// CompareNames orders names as the page and people do, node2 before node10: digits by the number that they
// make, letters without regard to case, and _ - . before both. Names that differ in leading zeros or case
// alone are never equal, so that the order is always the same.
func CompareNames(a, b string) int {
	x, y := a, b
	for x != "" && y != "" {
		m, n := digits(x), digits(y)
		if m > 0 && n > 0 {
			p, q := strings.TrimLeft(x[:m], "0"), strings.TrimLeft(y[:n], "0")
			if c := cmp.Or(len(p)-len(q), strings.Compare(p, q)); c != 0 {
				return c
			}
			x, y = x[m:], y[n:]
			continue
		}
		if c := cmp.Compare(weight(x[0]), weight(y[0])); c != 0 {
			return c
		}
		x, y = x[1:], y[1:]
	}
	if len(x) != len(y) || a == b {
		return len(x) - len(y)
	}
	return strings.Compare(swapCase(a), swapCase(b)) // lower case first
}

func swapCase(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsUpper(r) {
			return unicode.ToLower(r)
		}
		return unicode.ToUpper(r)
	}, s)
}

// digits counts the digits that s begins with.
func digits(s string) (n int) {
	for n < len(s) && '0' <= s[n] && s[n] <= '9' {
		n++
	}
	return n
}

// weight is the place of a byte among others.
func weight(c byte) int {
	switch at := strings.IndexByte("_-.", c); {
	case at >= 0:
		return at
	case 'A' <= c && c <= 'Z':
		return int(c) + 'a' - 'A'
	}
	return int(c)
}

// nameOrder is the order of a layout's agents and columns by CompareNames.
type nameOrder struct {
	members, columns []int32
	// rank is the place of each column in columns.
	rank []int32
}

func (l *layout) orderByName() *nameOrder {
	o := &nameOrder{members: make([]int32, len(l.members)), columns: make([]int32, l.table.Len()), rank: make([]int32,
		l.table.Len())}
	sorted := func(order []int32, name func(int32) string) {
		for i := range order {
			order[i] = int32(i)
		}
		slices.SortStableFunc(order, func(a, b int32) int { return CompareNames(name(a), name(b)) })
	}
	sorted(o.members, func(i int32) string { return l.members[i].Node })
	sorted(o.columns, func(i int32) string { return l.table.dests[i].Node })
	for at, col := range o.columns {
		o.rank[col] = int32(at)
	}
	return o
}

// ByName lists the places in Agents in the order of CompareNames. Callers share it and must not change it.
func (v *View) ByName() []int32 { return v.byName().members }

// RefsByName yields the chosen paths like Refs, but the names of nodes are in the order of CompareNames.
func (v *View) RefsByName(f Filter) iter.Seq[Ref] {
	return func(yield func(Ref) bool) {
		order, scan := v.byName(), v.newScanner(f)
		found, states := newBits(len(order.rank)), make([]probe.State, len(order.rank))
		for _, i := range order.members {
			isEmpty := true
			scan.scan(int(i), func(col int, state probe.State) bool {
				at := order.rank[col]
				found.set(int(at))
				states[at], isEmpty = state, false
				return true
			})
			if isEmpty {
				continue
			}
			for w, word := range found {
				for found[w] = 0; word != 0; word &= word - 1 {
					at := w*64 + bits.TrailingZeros64(word)
					if !yield(Ref{i, order.columns[at], states[at]}) {
						return
					}
				}
			}
		}
	}
}
