package driver

import (
	"context"
	"crypto/tls"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"felix/internal/plan/workload"
)

// Driver adapts a third-party messaging system, such as NATS or Redis, to the benchmark. It defines how to start the
// server, which guarantees the system gives, and how clients connect.
//
// A Driver must be stateless, because one trial (a single run of the benchmark) calls its methods in several processes.
// It may also implement Describer, Preparer, Remover, Inspector, Surveyor, DropCounter, DropWatcher, Windowed,
// AheadReader, WebSocketSpeaker, FinalReader, Debtor, Retainer, Sizer and SelfReporter.
type Driver interface {
	// Settings lists the options that users can change with --system-set.
	Settings() []Setting
	// Promise returns the system's guarantees for the trial, for example what an ack means and what happens to a slow
	// subscriber. It returns an error if the system cannot run the trial. It is called before the server runs, and
	// again with the Facts in t.Set. A guarantee that follows from a value that is t.Assumed must be marked as assumed.
	Promise(t *Trial) (Promise, error)
	// Serve returns the command that starts a server.
	Serve(t *Trial, at Listen) Command
	// Publishers and Subscribers connect to a running server. They must fail immediately if the server is unreachable or
	// refuses the client.
	Publishers(ctx context.Context, t *Trial, s *Server) (Publishers, error)
	Subscribers(ctx context.Context, t *Trial, s *Server) (Subscribers, error)
}

// Trial holds the parameters of a trial that are relevant to a Driver.
type Trial struct {
	Case Case              // the load: message sizes, rates, numbers of clients
	Set  map[string]string // the value of every setting that Settings lists, and of Facts.Set, by name
	TLS  bool              // whether connections are encrypted
	Seed uint64            // for any choice that the clients make at random
	// Longest is the most time that the duration or the number of messages can take; a short automatic length may be missing.
	// What expires on the server must outlast it.
	Longest time.Duration
	// Away is the most time for which the trial goes on while an outage keeps a subscriber from the server.
	Away time.Duration
	// WebSocket is true if the clients connect over WebSocket. See WebSocketSpeaker.
	WebSocket bool

	// UsersServer is true if the server already runs or the user's own command starts it. The benchmark then cannot
	// configure the server.
	UsersServer bool
	// InUse is true if the server ran before the benchmark, and so may hold what others need. The clients must then destroy
	// nothing of that, and Prepare or Inspect must refuse a trial in which they would. See also Surveyor.
	InUse bool
	// FollowsCheck is true if the same command has checked the server before, so that what takes long need not be asked again.
	FollowsCheck bool
	// Unconfirmed names the values of Set that are assumptions about the user's server.
	Unconfirmed []string
	// Facts is what the running server has told, such as its name. It is nil until Inspect has returned.
	Facts *Facts
	// End says whether this server has both publishers and subscribers.
	End End
	// NearKeys is, at the FarEnd, the Case.Keys of the publishers. The middle may pass their keys on.
	NearKeys int
	// Whole is the case of the whole trial if Case has only the clients of one node, and otherwise nil.
	Whole *Case
	// OfLoad is nil except in Subscribers and ReadBack on streams that the user has named. It tells the messages and replies of this
	// trial from all others, which a driver delivers too.
	OfLoad func(payload []byte) bool
	// Sample is nil unless the payload file has a place for the stamp. It is then a message of that form which subscribers ignore.
	// A driver that tests a stream must send nothing else, because the server or a consumer may parse it.
	Sample []byte
}

// Assumed reports whether any of the named settings is only assumed to have the value that t.Set holds.
func (t *Trial) Assumed(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(t.Unconfirmed, name) })
}

// Subscribes reports whether the load has subscribers on this server. If not, the user needs only the right to publish there.
func (t *Trial) Subscribes() bool {
	return t.End != NearEnd && !workload.Has(&t.Case, workload.NoDeliveries)
}

// Batch describes what a batch of this trial is on the wire, for a system that sends each message
// separately: one message or many. Such a system reports the result as Promise.Batch.
func (t *Trial) Batch() string {
	if t.Case.Batch == 1 {
		return BatchOne
	}
	return BatchMany
}

// Listen specifies the address on which a server must listen and the files that it may use.
type Listen struct {
	Host string
	Port int
	// PprofPort is a second port, for a pprof endpoint. It is 0 unless the server will be profiled.
	PprofPort int
	// SparePorts are further free ports, for a server that needs more than one.
	SparePorts [3]int
	// Dir is an empty directory for the server's files.
	Dir string
	// CertFile and KeyFile name the PEM files with the server's certificate and key. Both are empty without TLS.
	CertFile, KeyFile string
}

// Command describes how to start a server. One that needs a step of set-up can use sh -c 'SETUP && exec SERVER'.
type Command struct {
	Args    []string          // the program and its arguments
	Env     []string          // NAME=value entries added to the server's environment
	Files   map[string]string // files to create in Listen.Dir, as a map from name to content
	Install string            // instructions for installing the program
	Pprof   bool              // whether the server has /debug/pprof/profile at Listen.PprofPort; otherwise perf profiles it
	// Missing says what is not installed, if that is something other than the program of Args, such as a library.
	Missing error
}

// Server is a running server, as its clients see it.
type Server struct {
	Addr string // host:port of one node; with several, a driver is asked for the clients of each
	Path string // what follows the slash in the URL, if the Scheme has HasPath
	// WebSocket is nil unless the clients connect over WebSocket. Secure asks for it.
	WebSocket *WebSocket
	// TLS is nil if the server does not use TLS. It has the authorities to trust and the client's certificate. If its
	// ServerName is empty, the name to verify is the host that is dialled, as with tls.Dial. Use Dial, or hand TLS or a
	// clone of it to the client library: the benchmark learns through it which version and cipher suite are used.
	TLS            *tls.Config
	User, Password string   // optional credentials; a token is a Password without a User
	Creds          []byte   // the content of the file of --creds, for NATS; nil if not given
	Streams        []string // the name of each stream: its subject, topic or channel

	// TrialID is a word of letters and digits that is the same in all processes of a trial, and in no other trial. If clients put
	// it into the names of what they create, the remove of Prepare can delete that even after their process has died.
	TrialID string
	// StreamsNamed is true if the user chose the names in Streams, with --stream. The user may then have no right to other names,
	// so whatever else the clients name must begin with one of them.
	StreamsNamed bool
	// ReplyPrefix begins the names under which clients get replies, if Prepare has set it.
	ReplyPrefix string

	// Ours is nil except at the FarEnd. It tells the benchmark's payloads from those of other people, which a subscriber must
	// deliver too, but must not take away from the server.
	Ours func(payload []byte) bool
	// Removable is nil except for the publishers of the load at a NearEnd that stores. The benchmark adds, by stream, the messages
	// that the far end has got past. A driver that trims must remove no more than these, and subtracts those that it removes.
	Removable []atomic.Int64

	// TimedOut is nil except for the clients of a long run, or of a case with a fault. Any goroutine calls it when a client stops
	// waiting for a silent server, with the settings that decided how long it waited, as "request_timeout=10s".
	TimedOut func(settings string)
	// Broke is nil if TimedOut is. See NoteBreak.
	Broke func(error)
	// Roll is nil if TimedOut is.
	Roll *RollCall
	// Scouting says that the clients will be closed at once. If they can connect, the benchmark calls the Roll of the others. So they
	// must get an answer from the server, and wait if it lets clients log in while it answers none that publishes.
	Scouting bool
	// FaultDue is nil except for the clients of a case with a fault. It reports whether the time of the fault has come. Clients that
	// replace others after an outage of a long run have it too, and it is always true for them.
	FaultDue func() bool
	// ConnectTime is nil without a fault. The clients keep in it the longest time, in ns, that connecting took before the fault.
	ConnectTime *atomic.Int64
	// RoundTrip is what NoteRoundTrip calls. It may be nil.
	RoundTrip func(time.Duration)
	// Observer is nil except for the clients of the load.
	Observer Observer
	// IdleTimeout is the value of --idle-timeout. See AtLeast.
	IdleTimeout time.Duration
	// Taken counts the open connections that the server has accepted from the trial. Connect keeps it. It may be nil.
	Taken *atomic.Int64
	// Logins is set for clients that connect again and again. Connect keeps to it, and so must a library that reconnects by itself.
	Logins *Logins

	// Spare is nil except for Survey. It has the other known nodes. A survey must ask each for what only that one knows, and may
	// ask any for the rest when this one has failed.
	Spare []*Server
	// Share is set only for Survey, also in the Spare nodes. If it is nil, all clients may connect to this node.
	Share *NodeShare
	// Baseline is nil except for Survey.
	Baseline *Baseline
	// BesideTrials is set only for Survey. It says that other trials may subscribe to the same Streams meanwhile.
	BesideTrials bool
	// Admitting is what Admit calls. It is set only for Prepare and Survey on a server in use.
	Admitting func(Look) error

	// AdminTLS is what NewAdminPage needs to verify a page. It is also set if the clients use no TLS.
	AdminTLS *tls.Config

	// For Prepare and Inspect.
	Admin *url.URL // the server's HTTP interface, from --broker-admin; nil if not given
	Dir   string   // Listen.Dir, if the command of Serve started the server; otherwise ""
	Pid   int      // the server's process; 0 if it was not found on this machine
	// Objects lists what the trial may have on the server. Use Own.
	Objects *Objects
	// IsOwnPayload is what Wrote calls. It may be nil.
	IsOwnPayload func(payload []byte) bool
}
