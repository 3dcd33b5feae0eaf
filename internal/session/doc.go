// Package session runs single benchmark trials and stores their records in one directory.
//
// A trial measures one workload in a fresh process of the benchmark program, latencydemo. The workloads form a grid, with one case
// per combination of parameters. An Arm is a build to measure on such a grid.
//
// Package experiment decides which trials run, and is the only user of a Session. Package builds provides the programs.
package session
