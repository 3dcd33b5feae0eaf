// Package calibrate implements `latencydemo calibrate`, which measures simulated brokers of known behaviour to tell how exact
// the bench is on this machine.
package calibrate
