// Package trial runs one benchmark case (one combination of parameters) once, by leading its processes through the phases.
// Callers fill in a runplan.Spec, resolve it with target.Resolve, and pass the plan to Run. The packages below this one are
// the stages of that work, and each imports only those before it:
//
//	runplan   what to run
//	role      what processes say to each other
//	usage     what a process and a machine did
//	target    the system under test
//	redial    clients that outlast a fault
//	drive     the load
//	child     roles as processes
//	ranks     other machines
//	control   when a phase of the load is over
//	observe   what the runner has seen
//	recorder  from observations to a record
//	scribe    the reports of a long trial while it runs
//	validity  from a record to its verdict
//
// A trial has a broker, subscribers and publishers. The topology says which of them run in separate processes. The process that
// drives the trial is called the runner. A trial has four phases: a warm-up; a barrier, at which publishing stops until
// everything has arrived; the measure phase; and a drain, which waits for the last deliveries. Every wait has a timeout, so a
// lost message never hangs a trial, and every phase has a limit in runplan.Times, so a trickle does not either.
//
// A trial flows one way: plan, observations, record, verdict. Each step takes the earlier ones as values, and changes none of them.
// This package makes the observations. Its parts are the sides, the system under test, the watch of its server, the load and the
// final read, and companions such as a crowd or the profiles. Each owns its state and returns its result. They share only the journal,
// which has the phases and what has gone wrong.
//
// The mark is the moment at which the warm-up ends and measuring begins. Counts since the mark leave out the warm-up.
//
// Checkpoints are the places on the path where messages wait in a bounded queue or budget. They are numbered: 1 and 2
// are the publishing client's admission and queue, 3 and 4 the broker's admission and publish queue, 5 and 6 the
// broker's subscriber queue and writer queue, and 7 is the subscribing client's queue.
package trial
