// Package evaluators runs the shipped rules in a current Prometheus and a current vmalert, against the metrics of a
// real server. Its tests have the build tag evaluators, and make evaluators builds both programs.
package evaluators
