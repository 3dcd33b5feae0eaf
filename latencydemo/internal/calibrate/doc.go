// Package calibrate implements `latencydemo calibrate`, which measures simulated brokers of known behaviour, and compares the
// bench with an independent client, to tell how exact the bench is on this machine.
package calibrate
