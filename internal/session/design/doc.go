// Package design decides which trial of a session comes next. Blocks is the design of grids and repeats, Pairs that of
// comparisons, Capacity that of the search for the highest rate, and Suspects that of an investigation. A design looks only
// at the records so far, and starts no process.
//
// Package session defines trial, case and arm.
package design
