// Package ratesearch estimates a capacity from trials at different rates, and chooses the rate and the length of the next trial. It
// looks only at records, and starts no process.
package ratesearch
