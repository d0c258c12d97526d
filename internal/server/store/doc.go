// Package store keeps the last report of each agent: in memory alone, or with a bolt file, etcd or Agent objects behind
// it, so that the reports come back after a restart. It also has the other users of these back ends: the log under the
// history, and the checkpoint and the leader election in etcd.
//
// A store does not decide whose report is kept or for how long: package original does. Reads come from memory and never
// wait for the back end. Err says why writes fail.
package store
