// Package usage observes what a process and its machine do during a trial: CPU time, memory, pauses, profiles and the load
// from other programs. It also prepares the machine, by placing processes on CPUs and keeping the CPUs awake.
package usage
