// Package drive makes the load of a trial and receives it: the publishers with their generators, and the subscribers. It
// works alike for every system under test.
package drive
