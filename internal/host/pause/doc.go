// Package pause notices the periods in which this whole process did not run, and tells them from waits for a CPU.
package pause
