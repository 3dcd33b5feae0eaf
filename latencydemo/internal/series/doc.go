// Package series runs the trials of one case and prints their result: a single trial, the trials of --repeat, or the pairs
// of --against.
package series
