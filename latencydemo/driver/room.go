package driver

import (
	"context"
	"time"
)

// Surveyor is an optional interface for a Driver whose load can take something from the other users of a server. The driver only
// reports what the server tells. The benchmark decides whether the load may begin, and stops it before a Room is full.
type Surveyor interface {
	// Survey follows Inspect, unless the benchmark has started the server. The clients of the trial are not there yet. If the
	// publishers have a process of their own, it is called there too, but after the subscribers have come. ctx limits only this
	// call. The survey must cover the Spare nodes as well.
	Survey(ctx context.Context, t *Trial, s *Server) (Survey, error)
}

// Survey watches the room in a server. Its looks change nothing there, and its calls do not overlap.
type Survey interface {
	// Look is called before the load, during it, and after it but before the remove of Prepare. Where room is short, that is
	// many times a second. A missing right is one of the Doubts and no error. After an error, the next call should connect anew.
	Look(ctx context.Context) (Look, error)
	Close()
}

// Look is what a server tells at one moment.
type Look struct {
	Rooms []Room
	// Doubts says what could not be asked. Each completes "the bench cannot rule out that", and ends with the reason, as in
	// "the load fills the server's memory, because the user may not call INFO". See Told.OrDoubt.
	// Any of them refuses the run, unless the user gives --allow-unchecked or it has one of the Footprints.
	Doubts []string
	// Remedies has the right or the setting that would settle a doubt, if one does, as "allow the user +info".
	Remedies map[string]string
	// Footprints has an entry for each doubt that is only about how much memory or disk is free. Such a doubt admits a small load.
	Footprints map[string]Footprint
}

// Footprint is the most bytes that a load puts into the memory or onto the disk of a server's machine, with the server's overhead.
type Footprint struct {
	PerMessage float64 // for each message of the publishers, if it has the mean size and nobody reads
	PerConn    int64
	Fixed      int64
	// FreedByDelivery is true if a message takes nothing once all subscribers of the trial have got it.
	FreedByDelivery bool
	// Lasting is true if the bytes are still there when the next trial begins.
	Lasting bool
}

// Plus returns the footprint of a load that has both.
func (f Footprint) Plus(g Footprint) Footprint {
	return Footprint{
		PerMessage: f.PerMessage + g.PerMessage, PerConn: f.PerConn + g.PerConn, Fixed: f.Fixed + g.Fixed,
		FreedByDelivery: f.FreedByDelivery && g.FreedByDelivery, Lasting: f.Lasting || g.Lasting,
	}
}

// Admit is for a step of Prepare or Survey that a refused run must not take, such as to publish. It returns the refusal for those
// Doubts of look that have no Footprint, unless the user accepts them.
func (s *Server) Admit(look Look) error {
	if s.Admitting == nil {
		return nil
	}
	return s.Admitting(look)
}

// AcceptsDoubts reports whether Admit refuses nothing.
func (s *Server) AcceptsDoubts() bool { return s.Admit(Look{Doubts: []string{"any"}}) == nil }

// Room is something limited that the load takes up, such as a server's memory, or the length of a stream of the user's.
type Room struct {
	// Name is as "the server's memory (maxmemory)". With WhenFull, it identifies the room from one Look to the next, and at both
	// ends of a path on one server.
	Name     string
	WhenFull Overflow
	Hint     string // a way to measure without filling it, other than a smaller load; with DropsOld, it comes first

	Unit Unit  // of the next six fields
	Size int64 // the limit
	Free int64 // how much can be added before WhenFull happens
	// PerMessage is what each message of the publishers takes while nobody reads, with its overhead, copies and replies. It is
	// the mean over all streams of the case, so one of four streams that count messages has 0.25.
	PerMessage float64
	// MostPerMessage is what one message takes at worst, as the largest does in the fullest partition. No more messages are sent
	// between two looks than would fit at that size. 0 means that twice PerMessage is enough.
	MostPerMessage float64
	PerConn        int64 // what each connection takes, also of a crowd
	AtMost         int64 // what the whole run cannot exceed, as by the limits of its own streams; 0 = there is no such bound

	// Frees is true if the room comes back during the run for as long as the readers keep up, also by trimming.
	Frees bool
	// FreedByDelivery is true if a message takes none of the room once all subscribers of the trial have got it. Such messages
	// are then not held against a Free that has an Age.
	FreedByDelivery bool
	// Guessed is true if the load may take far less than PerMessage, as where messages go to a disk. No load is then refused.
	Guessed bool
	// Lasting is true if what the run takes stays taken after it.
	Lasting bool
	// Age is how old Free may be, if the server renews it only now and then.
	Age time.Duration
	// Overflowed counts what WhenFull has hit since Survey, by the server's own counters: keys, or messages of others. For
	// RefusesWrites and DropsOld, any number above 0 says that the room has become full.
	Overflowed int64
	// CountAge is how old Overflowed is, if the server tells it only now and then. The verdict waits for a count from after the load.
	CountAge time.Duration
	// CountsOwn is true if Overflowed also counts deliveries to the trial's own subscribers. The benchmark subtracts what those lack.
	CountsOwn bool
	// OnlyBench is true while a stream with DropsOld holds no messages but those of this run and earlier ones. The load may then push
	// them out. The benchmark looks often, so that the driver can notice a message of others before the stream has turned over.
	OnlyBench bool
	// Vacant is true for the buffer of a subscriber of others who was not there before the load. It sets no limit, but the benchmark
	// looks several times while the load could fill Size. A driver that cannot watch such a subscriber sets Overflowed when one has
	// come, and adds a doubt. Unless the user accepts that, the load is then stopped.
	Vacant bool
	// Unknown is "", or the reason why the driver cannot tell Size or Free of a stream with DropsOld. No load fits then.
	Unknown string
	// Unseen is "", or the reason why the driver must assume the worst of what it cannot see: with DropsOld whose messages the stream
	// holds, as "the user may not read it", and otherwise how much waits for the readers of others.
	Unseen string
}

// NodeShare says how many of the trial's clients connect to one node.
type NodeShare struct {
	Conns       float64 // as a part of all connections, from 0 to 1
	Subscribers int     // at most
}

// Unit is what a Room is measured in.
type Unit int

const (
	InBytes Unit = iota
	InMessages
)

// Overflow is what a server does when a Room is full.
type Overflow int

const (
	RefusesWrites  Overflow = iota // it refuses or blocks the writes of others, or fails
	EvictsKeys                     // it deletes the keys of others
	DropsUnread                    // it deletes messages that somebody has yet to read
	DropsOld                       // it deletes the oldest messages of a stream that the user has named, or of a copy, whoever has read them
	CutsOffReaders                 // it disconnects a subscriber of others
	EvictsClients                  // it disconnects clients of its choice, which may be those of others
	CutsOffNodes                   // it disconnects a replica, or another node of its cluster
)
