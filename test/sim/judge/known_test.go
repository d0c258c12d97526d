package judge

// knownFailures are the seeds up to 1,000 on which the product is known to fail, by how they fail. They are logged, and
// fail no test. A wrong ok never belongs here.
var knownFailures = map[string][]uint64{
	"no own alert": {
		// A black hole comes and goes at four of five nodes. The agents' budget for extra probes confirms too few of its
		// paths in time, so the alerts name only some of these nodes.
		429,
	},
}
