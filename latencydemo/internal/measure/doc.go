// Package measure records what publishers send and what subscribers receive, and computes the results of a trial (one run
// of the benchmark).
//
// Each payload begins with a stamped.Stamp, which holds the publisher, the sequence number and the send time. A Sender records the
// messages of one publisher, and a Receiver the messages of one subscription. Both are cheap enough to call for every
// message: they take only a lock that is nearly always free, do not allocate, and cost a few tens of nanoseconds. Their results are plain structs that
// can be passed to another process as one line of JSON.
//
// A trial starts with a warm-up. Sender.Mark and Receiver.Mark end the warm-up and begin the measure phase. After the
// trial, two functions combine the results of all processes:
//   - Merge computes rates, latency histograms and a time series.
//   - Account computes the Ledger, which lists or counts every message that did not arrive exactly once.
//
// Both count deliveries: a message that reaches three subscribers is three deliveries. Drops are attributed to checkpoints,
// the numbered queues on a message's path, which package trial lists.
//
// The timestamps come from package clock, and the latency histograms from package hist. Package tracing follows single
// messages, and package finalread looks for the missing ones.
//
// The package has no sockets, files or goroutines, and depends on neither the broker nor the client.
package measure
