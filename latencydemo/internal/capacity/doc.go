// Package capacity implements `latencydemo capacity`, which searches for the highest rate at which a system meets a latency
// target.
package capacity
