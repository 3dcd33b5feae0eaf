package driver

import (
	"context"
	"time"
)

// FinalReader is an optional interface for a Driver whose server stores messages. If messages are missing at the end of a
// trial, the benchmark looks for them in the server before it calls them lost.
type FinalReader interface {
	// ReadBack connects a fresh client to s.Addr, asks where r.Stream ends, and passes every message up to there to r.Found.
	// It is called after the publishers and subscribers have closed and before the remove of Prepare, for one stream at a time.
	//
	// Returning nil testifies that the server holds no other message of the trial: whatever is still missing is then lost. So
	// ReadBack must return an error, or wait, while a partition or queue has no leader, is being recovered, or holds
	// messages that it does not hand out yet. A stream or queue that a healthy server says does not exist is empty.
	//
	// After an error the benchmark calls ReadBack again, at each node in turn, until its patience ends; ctx ends a call that
	// has found nothing for long. An error that wraps ErrUnknown, as for a missing permission, ends the attempts at once.
	// What Found has got counts in any case, and the other messages are unknown.
	//
	// ReadBack must hold only a bounded number of messages in memory. It may consume a queue that the trial has created, if
	// it acknowledges a message only after Found has returned. It must not change a stream of the user's, or leave anything,
	// although ctx may be done by the time that it cleans up.
	ReadBack(ctx context.Context, t *Trial, s *Server, r Reading) error
}

// Reading is one request to a FinalReader.
type Reading struct {
	Stream int // an index of Server.Streams
	// From is Facts.Ends[Stream], before which the trial has no message. If it is nil, the reading starts at the beginning.
	From []int64
	// Groups lists the groups that miss messages, as numbered by Case.GroupOf; a lone subscriber is a group of one. It matters
	// only where each group has a queue of its own: then these queues are read.
	Groups []int
	// Found takes a message from the queue of a group, or with AllGroups one from a log that all groups read. The messages
	// of others do no harm, nor do order and repetitions unless the driver is an ExactReader.
	// Calls must not overlap. payload need be valid only during the call.
	Found func(group int, payload []byte)
	// Log, unless it is nil, lets a driver show that a retention limit has removed messages. Without that, a log whose start is
	// gone must end the reading with ErrUnknown.
	Log LogWitness
}

// LogWitness learns where the messages of a log lie, and how much of its start is gone. From that the benchmark decides which
// missing messages were removed, and which are lost. Calls must not overlap, with each other or with Found.
type LogWitness interface {
	// Holds takes each message that Found gets, once, and in the order of its partition.
	Holds(partition int, position int64, payload []byte)
	// Trimmed is called after the last message, for each partition that has lost its start since the trial began, or with
	// Trim.PerSubject any message.
	Trimmed(Trim)
}

// Trim says that the positions of a partition from From up to Start are gone. Each held at most one message.
type Trim struct {
	Partition        int
	From, Start, End int64 // End is the position that the next message will get
	// Full is true if the driver has seen that the log is at a limit of its size. That a limit is set is not enough.
	Full bool
	// MaxAge is the age at which messages are removed, or 0. If neither it nor Full explains a removal, the messages are unknown.
	MaxAge time.Duration
	// Unordered is true if the partition may store the messages of a publisher in another order than they were published.
	Unordered bool
	// PerSubject is how many messages the log keeps for each subject of Case.Subjects, or 0. Positions after Start may then be
	// gone too.
	PerSubject int64
}

// AllGroups is the group of a message that the server holds for every subscriber of its stream.
const AllGroups = -1

// ExactReader is a FinalReader of which one call passes each message to Found as often as the server holds it, and those of one
// partition in their order. The benchmark then also counts the messages that the server holds twice, or out of order.
type ExactReader interface {
	FinalReader
	// ReadsExactly only states that. It is never called.
	ReadsExactly()
}
