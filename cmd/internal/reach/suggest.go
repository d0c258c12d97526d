package reach

import (
	"context"

	"github.com/agnivade/levenshtein"
)

// isSimilar reports whether one name may be a typing error for another. Swapped letters are two edits.
func isSimilar(a, b string) bool {
	most := 2
	if isSwapped := len(a) == 2 && b == a[1:]+a[:1]; min(len(a), len(b)) < 3 && !isSwapped {
		most = 1
	}
	return a != "" && b != "" && levenshtein.ComputeDistance(a, b) <= most
}

// suggest returns the Services that may have been meant by names that do not exist, the likeliest first.
func (r *run) suggest(ctx context.Context, names []serviceName) []suggestion {
	services, _ := r.allServices(ctx)
	var sameName, misspelt []suggestion
	for _, name := range names {
		if name.host != "" && len(names) > 1 {
			continue
		}
		for i := range services {
			s := &services[i]
			switch {
			case s.Name == name.name && s.Namespace != name.namespace:
				sameName = append(sameName, suggestion{s.Namespace, s.Name, true})
			case s.Name != name.name && s.Namespace == name.namespace && isSimilar(s.Name, name.name):
				misspelt = append(misspelt, suggestion{s.Namespace, s.Name, false})
			}
		}
	}
	return append(sameName, misspelt...)
}
