// Package run implements matrix run: it measures every cell of a grid several times, and prints a table. Package cmd
// defines grid, cell, trial and session.
package run
