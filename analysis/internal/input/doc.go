// Package input turns the names on a command line into sessions, records and cells. Package load finds and
// reads the files; this package leaves out the trials that do not count, groups the others, and adds a hint
// to each error.
//
// A session is a recorded series of benchmark trials. It may have measured several states: different
// builds, or the arms (variants) of an A/B test. The name SESSION@STATE selects one of them. A side holds
// the selected trials, grouped into cells: one per benchmark case, build and machine. The grid of a session,
// if it has one, lists and names the cases that it measured.
package input
