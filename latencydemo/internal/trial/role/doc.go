// Package role defines what the processes of a trial say to each other: the sides of a trial and their commands, the lines
// that carry them between processes, the counters and results in those lines, and the timeouts that both ends agree on.
package role
