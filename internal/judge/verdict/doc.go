// Package verdict implements the performance gate: the decision whether a code change made a
// benchmark worse. It takes pairs of run records and returns a verdict with reasons. It does no I/O,
// reads no clock and starts no processes.
//
// Package pairing groups the records and reads the metrics. For each metric, a pair yields one change: log(head/base), with the
// sign chosen so that positive is worse. Package absolute judges trials that have no base. A Regression is what a
// bisection looks for in other commits.
//
// The gate judges after every pair, with a test that is valid at any moment; see package compare. A metric fails once its typical
// change is shown to be above the fail margin (5 % by default), and passes once it is shown to be below the pass margin (10 %).
// A case stops when all its metrics have passed, and the first regression ends the gate. scout.go has the rule for
// the loads that are only looked at, until they look worse.
package verdict
