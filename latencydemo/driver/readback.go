package driver

import "context"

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
	// it acknowledges a message only after Found has returned. It must not change a stream of the user's, or leave anything.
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
	// Found takes a message from the queue of a group, or with AllGroups one from a log that all groups read. Order,
	// repetitions and the messages of others do no harm. Calls must not overlap. payload need be valid only during the call.
	Found func(group int, payload []byte)
}

// AllGroups is the group of a message that the server holds for every subscriber of its stream.
const AllGroups = -1
