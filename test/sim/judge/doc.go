// Package judge plays seeded scripts of faults and routine operations on a simulated cluster, and holds the verdict
// and the alerts against what the script has broken. It has only tests:
//
//	script_test.go      composes a seed, and plays it at the server's pace
//	scenes_test.go      fixed scripts
//	faults_test.go      what breaks, where and when
//	operations_test.go  joins, reboots, replacements and restarts
//	requests_test.go    DNS, the API server and application checks, probed by the agents' real schedule
//	oracle_test.go      the truth, which reads nothing of the product
package judge
