package tree

// Rule is one thing that must hold for the whole tree.
type Rule struct {
	// Name is also that of its fixture under testdata.
	Name string
	// Says is the rule in a sentence.
	Says  string
	check func(*Tree) []Violation
}

// Check returns the lines that break the rule.
func (r Rule) Check(t *Tree) []Violation { return r.check(t) }

// Rules returns all rules.
func Rules() []Rule {
	return []Rule{
		{"direction", "cmd imports api, api imports mesh, mesh imports probe; a package below them imports " +
			"the one above it, never a sibling; the top-level internal imports no layer", direction},
		{"owners", "a library with an owner is imported by nobody else", owners},
		{"linked", "agent, netcheck and api/wire link nothing that only the server or the lab needs", linked},
		{"packagedoc", "every package has exactly one package comment", packageDoc},
		{"documented", "every exported name is documented, and comments begin with the name that they are about",
			documented},
		{"size", "functions have at most 80 lines", size},
		{"width", "lines fit into 120 columns", width},
		{"complexity", "functions decide little: their cyclomatic complexity is 15 at most", complexity},
		{"goroutines", "go statements stand only in packages that wait for their goroutines", goroutines},
		{"process", "only cmd reads flags, the environment and signals and ends the process", process},
		{"clock", "mesh and diagnose read no clock: time is an argument", clock},
		{"noinit", "there is no init function", noInit},
		{"globals", "package-level variables are tables that nobody writes to", globals},
		{"wording", "log messages and errors begin in lower case, and errors do not say that they failed", wording},
		{"metrics", "metric names are netchecker_… or ncagent_…", metricNames},
		{"links", "every link between files of the tree leads somewhere, and every path in a document exists", links},
		{"listed", "documents that list kinds of findings, services and data planes list them all", listed},
		{"mentions", "nothing refers to files outside the tree", mentions},
	}
}
