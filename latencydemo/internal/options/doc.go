// Package options reads and checks the command line of latencydemo, and carries out what its flags say besides the
// measurement itself: help, the dry run, the machine-wide lock, and where results are stored.
package options
