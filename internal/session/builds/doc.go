// Package builds provides the programs that a session runs: it copies them, or builds them from a checkout, a commit or
// another repository, and asks them what they were built from. It also finds the commits of a bisection. It runs no trials.
//
// Package session defines trial and arm.
package builds
