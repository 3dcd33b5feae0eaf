// Package judge turns the observations of a trial into its record, and decides whether the result is valid. Record is a
// pure function: it reads no clock, file or process, so a rule is tested with a literal Observed.
package judge
