package driver

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"felix/latencydemo/internal/adminhttp"
)

// SelfReporter is an optional interface for a Driver whose server tells what it uses and what holds it up. The benchmark asks about
// once a second during the load. A URL of --broker-admin that no Source reads is tried as a page in Prometheus's format.
type SelfReporter interface {
	// Sources returns one Source for each node that can be asked, and does not connect. nodes has the nodes that the user has named,
	// of which the first has the first of the admins as its Admin. admins has the URLs of --broker-admin, and may be empty.
	Sources(t *Trial, nodes []*Server, admins []*url.URL) []Source
}

// Source asks one node about itself, on a connection of its own. It only reads: it resets no log and no counter. The benchmark calls
// its methods one at a time.
type Source interface {
	// Name says in a word where the node is asked, such as "INFO" or "/varz". It goes into the record, and so holds no host.
	Name() string
	// Admin returns the one of the admins that it reads, or nil if it reads none.
	Admin() *url.URL
	// Ask connects if need be, and returns when ctx ends. After an error that wraps ErrUnknown, as for a missing right, ErrLogin or
	// ErrPageTooLarge, it is called ever more seldom until it answers.
	Ask(ctx context.Context) (SelfReport, error)
	Close()
}

// PingingSource is an optional interface for a Source. The benchmark seldom asks a node whose answers take long, unless that time is
// the network's. Without Ping it times a TCP handshake, which ends at the near end of a tunnel.
type PingingSource interface {
	// Ping returns the time of a request that costs the node next to nothing.
	Ping(ctx context.Context) (time.Duration, error)
}

// SelfReport is one answer of a node. Times and calls are totals since any fixed moment, such as the start of the process: the
// benchmark takes differences. What the node does not tell is nil, empty or 0.
type SelfReport struct {
	// Process changes when the node restarts, and differs between processes behind one address. It does not go into the record.
	Process string
	// At is when the figures were taken, by the node's clock, which may be wrong. Any fixed moment plus an uptime will do. An answer
	// with the At of the one before is taken for a copy of it. Leave it zero if the node's clock is coarser than 10 ms.
	At time.Time
	// Age is for a node that sends its figures unasked: how long ago they came.
	Age time.Duration

	CPU *time.Duration // CPU time of all threads
	// Load stands in for CPU if the node has only a gauge: the CPUs that it has lately kept busy, so 1.14 for 114 %.
	Load       *float64
	MainThread *time.Duration // CPU time of the thread through which every message must pass, if there is one
	CPUs       int            // processors that it may use
	Resident   int64          // bytes of memory
	Collector  *time.Duration // for how long the garbage collector has stopped it
	Disk       *time.Duration // for how long the handling of messages has waited for the disk
	Expiry     *time.Duration // for how long it has removed expired keys in place of handling messages
	// Paused is about how long it has made publishers wait for subscribers of the load that are not the benchmark's, summed over the
	// publishers' connections. It may include the waits of other publishers: the benchmark keeps only what its latencies bear out.
	Paused *time.Duration
	// SlowReader names the subscriber with most of those waits. It goes into the record: quote what a user has chosen, and mask secrets.
	SlowReader string
	// HeapOnly says that Resident is only what the node has allocated. It then shows growth, but is not the memory that the node takes.
	HeapOnly bool
	// Heap is set for a node that takes up a heap bit by bit, whatever it holds, as a JVM does.
	Heap *Heap

	// Others has, by name, the commands that neither the driver's clients nor the Source send. It is nil if the node does not tell,
	// and empty if there are none. A name holds no key, value or argument.
	Others map[string]CommandTotal
	// Monitors is the number of other clients to which the node copies every command.
	Monitors int
	// Holdups has what has happened since the previous answer. Those of the first answer are ignored.
	Holdups []Holdup

	// Bytes is the size of the answer. The benchmark asks less often for a large one.
	Bytes int
}

// Heap is the state of a garbage-collected heap, in bytes. What the node does not tell is 0.
type Heap struct {
	Max         int64 // how far it may grow
	Collections int64 // so far
	// Survived is what each part of the heap held after its own latest collection. Only its rise shows a leak.
	Survived int64
	// Retained also has all that has since reached the old generation, which may be garbage. If it does not rise, the heap has no leak.
	Retained int64
}

// CommandTotal is how often a command has run, and for how long in all.
type CommandTotal struct {
	Calls int64
	Time  time.Duration
}

// Holdup is something that has held up a node, by its own account.
type Holdup struct {
	Kind    HoldupKind
	Length  time.Duration // 0 if the node does not tell
	Command string        // for HoldupCommand: its name, without any key or argument
}

// HoldupKind is what has happened in a Holdup.
type HoldupKind uint8

const (
	HoldupCommand HoldupKind = iota // a slow command of another client
	HoldupFork                      // the node has copied its process, to save a snapshot
	HoldupSync                      // it has waited for an earlier sync to end
)

// MaxPageBytes is the size past which an AdminPage is dropped.
const MaxPageBytes = 8 << 20

// ErrPageTooLarge is the error of AdminPage.Fetch for a page of more than MaxPageBytes.
var ErrPageTooLarge = fmt.Errorf("the page has more than %d MiB", MaxPageBytes>>20)

// AdminPage fetches a page of a server's HTTP interface again and again, over one connection.
type AdminPage struct {
	address *url.URL
	accept  string
	client  *adminhttp.Client
	content bytes.Buffer // is used again, because garbage would hold up the clients in this process
}

// NewAdminPage returns the page at an address, whose credentials it uses. accept is the media type to ask for. trust is a
// Server.AdminTLS, or nil.
func NewAdminPage(address *url.URL, accept string, trust *tls.Config) *AdminPage {
	return &AdminPage{address: new(*address), accept: accept, client: adminhttp.New(trust)}
}

// OrSystemRoots lets p accept the system's authorities beside that of --tls-ca, and returns p. Never use it for a page that gets the
// login of the load.
func (p *AdminPage) OrSystemRoots() *AdminPage {
	p.client.OrSystemRoots()
	return p
}

// Fetch returns the content of the page, which is valid until the next call. The error wraps ErrUnknown if the page is refused or does
// not exist. No error holds the path, the query or the credentials of the address.
func (p *AdminPage) Fetch(ctx context.Context) ([]byte, error) {
	err := p.client.Get(ctx, p.address, p.accept, MaxPageBytes, &p.content)
	status := adminhttp.Status(err)
	mayPass := status >= http.StatusInternalServerError || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout
	switch {
	case errors.Is(err, adminhttp.ErrTooLarge):
		return nil, ErrPageTooLarge
	case status != 0 && !mayPass:
		return nil, fmt.Errorf("%w: %w", ErrUnknown, err)
	case err != nil:
		return nil, err
	}
	return p.content.Bytes(), nil
}

// Ping serves a PingingSource.
func (p *AdminPage) Ping(ctx context.Context) (time.Duration, error) {
	return p.client.Ping(ctx, p.address)
}

// Close ends the connection.
func (p *AdminPage) Close() { p.client.Close() }
