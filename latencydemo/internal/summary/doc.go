// Package summary prints the record of one trial for people: briefly, in full, or as one line of a series. It reads only the
// record, so a stored record prints as it did when it was made.
package summary
