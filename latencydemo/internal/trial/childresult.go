package trial

import (
	"felix/internal/host"
	"felix/internal/link"
	"felix/internal/transport"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/probe"
)

// roleResult is the final report of a role, such as the broker or the publishers. Each role sets
// only the fields that apply to it.
type roleResult struct {
	Process processResult `json:"process"`

	// Set by the publishers.
	Senders   []measure.SenderResult `json:"senders,omitempty"`
	BlockedNs int64                  `json:"blocked_ns,omitempty"` // how long the system blocked the publishers
	Publisher *publisherCounts       `json:"publisher,omitempty"`  // since the warm-up; nil if unknown

	// Set by the subscribers.
	Receivers []receiverResult `json:"receivers,omitempty"`

	// Set by the roles between publishers and subscribers.
	Server *serverCounts `json:"server,omitempty"` // nil if unknown
	Relay  *probe.Stats  `json:"relay,omitempty"`  // since the warm-up
	Link   *link.Stats   `json:"link,omitempty"`   // since the warm-up

	Traces *measure.TraceResult `json:"traces,omitempty"` // nil if tracing is off
	Conns  []transport.Timeline `json:"conns"`            // the statistics of each QUIC connection
	Warn   []string             `json:"warn,omitempty"`
}

// receiverResult holds the measurements of one subscription.
type receiverResult struct {
	measure.ReceiverResult
	Subscription uint64             `json:"subscription"` // the broker's id; 0 for a third-party system
	LocalAddr    string             `json:"local_addr"`   // of the connection; "" for a third-party system
	Counts       subscriptionCounts `json:"counts"`       // since the warm-up
}

// processResult holds the resource usage and the environment of one process.
type processResult struct {
	Name       string         `json:"name"`
	Pid        int            `json:"pid"`
	GOMAXPROCS int            `json:"gomaxprocs"`
	CPUs       []int          `json:"cpus"` // nil if unknown
	TimerSlack *int64         `json:"timer_slack_ns"`
	Usage      host.Usage     `json:"usage"` // since the warm-up
	Clock      clock.Check    `json:"clock"`
	Gaps       []gapLine      `json:"gaps"`              // periods in which the process did not run
	Machine    *machineResult `json:"machine,omitempty"` // nil if another process monitors the machine
	Warn       []string       `json:"warn,omitempty"`

	Elsewhere   bool `json:"-"`                      // ran on another machine, so its CPU time is not counted for this machine
	FromOutside bool `json:"from_outside,omitempty"` // observed through the kernel, so Go runtime statistics are unknown
}
