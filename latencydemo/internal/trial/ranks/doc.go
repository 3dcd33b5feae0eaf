// Package ranks spreads a trial over several machines. The user starts this program on each machine, and each such instance
// is called a rank. Rank 0 is the runner and holds the Leader. Every other rank calls Join.
package ranks
