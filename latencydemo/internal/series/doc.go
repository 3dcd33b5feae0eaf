// Package series runs the trials of one case and prints their result: a single trial, the trials of --trials, or the pairs
// of --against.
package series
