package runrecord

import (
	"math"

	"felix/internal/small/optional"
)

// ReportedNode is what one node of the server has said about itself during the measurement and the drain. What it does not tell is
// missing. None of it is compared with a figure from the kernel.
type ReportedNode struct {
	Source string `json:"source"` // where it was asked, such as "INFO" or "/varz"
	Ns     int64  `json:"ns"`     // the time that the figures cover

	CPUs         int    `json:"cpus,omitempty"`           // processors that it may use
	CPUNs        *int64 `json:"cpu_ns,omitempty"`         // CPU time of all its threads
	MaxRSSBytes  int64  `json:"max_rss_bytes,omitempty"`  // the highest resident memory in its answers
	MainThreadNs *int64 `json:"main_thread_ns,omitempty"` // that of the thread through which every message must pass, if it has one
	CollectorNs  *int64 `json:"collector_ns,omitempty"`   // for how long its garbage collector has stopped it
	DiskNs       *int64 `json:"disk_ns,omitempty"`        // for how long the handling of messages has waited for its disk
	ExpiryNs     int64  `json:"expiry_ns,omitempty"`      // for how long it has removed expired keys in place of handling messages

	// PausedNs is about how long it has made our publishers wait for other programs' subscribers of the load, summed over their
	// connections.
	PausedNs   int64  `json:"paused_ns,omitempty"`
	SlowReader string `json:"slow_reader,omitempty"` // the subscriber with most of those waits

	// Others has the work that it did for other clients, the longest first.
	Others []OthersWork `json:"others,omitempty"`
	// Monitors is the number of other clients to which it copies every command, as for MONITOR in Redis.
	Monitors int `json:"monitors,omitempty"`
}

// OthersWork is the time that a server spent on a command which our clients do not send.
type OthersWork struct {
	Command string `json:"command"` // its name, without any key or argument
	Calls   int64  `json:"calls"`   // how often it ran
	Ns      int64  `json:"ns"`      // for how long, in all
}

// ReportedUsage is what all nodes of a server have used by their own account. It stands in for the figures of a kernel that does not
// show the server, and is never compared with such figures.
type ReportedUsage struct {
	CPUNs       *int64 `json:"cpu_ns,omitempty"`        // CPU time during the measurement and the drain
	MaxRSSBytes *int64 `json:"max_rss_bytes,omitempty"` // the highest resident memory that it has told of in that time
}

// Reported reports whether the trial's value of m rests on what the server has said about itself.
func (m Metric) Reported(r *Record) bool {
	usage := optional.OrZero(r.Server().Reported)
	told := usage.CPUNs != nil && m.Info().NeedsServerCPU || usage.MaxRSSBytes != nil && m == PeakRSSBytes
	return told && !math.IsNaN(m.Value(r))
}

// MixesOrigins reports whether one trial has m from the kernel, and the other from the server.
func (m Metric) MixesOrigins(a, b *Record) bool {
	return m.Reported(a) != m.Reported(b) && !math.IsNaN(m.Value(a)) && !math.IsNaN(m.Value(b))
}

// ReportedText follows a figure that is Reported.
const ReportedText = "(reported)"

// OriginsDiffer tells a reader why two figures are not compared.
const OriginsDiffer = "one figure is the server's own report, and the other the kernel's"

// Origin says where a figure of the server's usage comes from. That of several trials may have both bits.
type Origin uint8

const (
	FromKernel Origin = 1 << iota
	FromServer
)

// originOf returns the origin of a figure, or 0 if it is unknown.
func originOf(figure, reported *int64) Origin {
	switch {
	case reported != nil:
		return FromServer
	case figure != nil:
		return FromKernel
	}
	return 0
}

// Origin returns where the values of m come from, or 0 if m is not about the server's usage or is unknown.
func (how Measuring) Origin(m Metric) Origin {
	switch {
	case m.Info().NeedsServerCPU:
		return how.ServerCPU
	case m == PeakRSSBytes:
		return how.ServerMemory
	}
	return 0
}

// MixesOrigins reports whether some values of m are from the kernel, and others from the server.
func (how Measuring) MixesOrigins(other Measuring, m Metric) bool {
	return how.Origin(m)|other.Origin(m) == FromKernel|FromServer
}
