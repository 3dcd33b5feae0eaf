// Package exit holds the exit codes of latencydemo, and the ways to end with one: after an error, or at the second Ctrl-C.
package exit
