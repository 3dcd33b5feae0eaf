// Package cmd holds what the subcommands of matrix share: the console, the exit codes, the common flags and their help,
// and the loading of grids. It runs nothing.
//
// A grid is a list of benchmark cases, called cells. A trial is one measurement of one cell. A session is the directory
// that holds the results, together with the binary that produced them.
package cmd
