// Package trial runs one benchmark case (one combination of parameters) once, and judges whether the result can be trusted. It
// is the only package that knows both the system under test and the benchmark, and the only package that produces measured
// records. Callers fill in a Spec, resolve it to a Plan, and pass the Plan to Run.
//
// A trial has a broker, subscribers and publishers. The topology says which of them run in separate processes. The process that
// drives the trial is called the runner. A trial has four phases: a warm-up; a barrier, at which publishing stops until
// everything has arrived; the measure phase; and a drain, which waits for the last deliveries. Every wait has a timeout, so a
// lost message never hangs a trial.
//
// The mark is the moment at which the warm-up ends and measuring begins. Counts since the mark leave out the warm-up.
//
// Checkpoints are the places on the path where messages wait in a bounded queue or budget. They are numbered: 1 and 2
// are the publishing client's admission and queue, 3 and 4 the broker's admission and publish queue, 5 and 6 the
// broker's subscriber queue and writer queue, and 7 is the subscribing client's queue.
package trial
