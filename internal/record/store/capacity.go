package store

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

// CapacitySchema is the format version of the capacities that this code writes.
const CapacitySchema = "felix.capacity/1"

// CapacityDir is a subdirectory of a session that compares several systems. It holds one capacity search per system.
const CapacityDir = "capacity"

// Capacity is the highest rate at which a system meets a latency objective, for example "99 % of the messages arrive within
// 5 ms, and none is lost". `latencydemo capacity` searches for this rate in a session of many short trials. Rates are in
// messages/s, summed over all publishers.
type Capacity struct {
	Schema    string `json:"schema"`     // CapacitySchema
	SessionID string `json:"session_id"` // the session that holds the record of every trial
	Dir       string `json:"dir"`        // directory of the session
	Case      string `json:"case"`       // the workload, without its rate

	// The objective: the latency percentile Metric must be at most LatencyLimitNs.
	Metric         runrecord.Metric `json:"metric"`
	LatencyLimitNs int64            `json:"most_ns"`

	MsgsPerSec *float64 `json:"msgs_per_sec"` // highest rate at which a trial met the objective; null if no trial did
	// Low and High are the 95 % interval of the true capacity. A bound is null if it lies outside the range of rates tried.
	Low   *float64 `json:"low"`
	High  *float64 `json:"high"`
	Exact bool     `json:"exact"` // false if the search ended before the interval was at most 5 % wide and MsgsPerSec confirmed
	// ConfirmedNs is the length of the longer trial that has met the objective at MsgsPerSec. It is missing if none has.
	ConfirmedNs int64 `json:"confirmed_ns,omitempty"`
	// Unconfirmed says that the search needed such a trial, but ended without it.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
	// AtLeast says that no trial has shown the server to fail at MsgsPerSec or above.
	AtLeast bool `json:"at_least,omitempty"`

	// These describe what the trials have found, and are missing if there is nothing to say.
	Faults     string `json:"faults,omitempty"`     // of the server, which no rate explains; the search has then failed
	Overloaded string `json:"overloaded,omitempty"` // the faults that too high a rate explains
	Allowed    string `json:"allowed,omitempty"`    // the anomalies of valid trials up to MsgsPerSec
	Warnings   string `json:"warnings,omitempty"`   // about the server, in the same trials
	Provisos   string `json:"provisos,omitempty"`   // what changes the meaning of their figures; of all trials if there is no MsgsPerSec

	Trials    int `json:"trials"`    // number of trials evaluated
	Disturbed int `json:"disturbed"` // trials that missed the objective while other programs used the machine

	LimitingCause *string `json:"beyond"`     // what goes wrong above the capacity; null if unknown
	Checkpoint    *int    `json:"checkpoint"` // number of the queue that fills up above the capacity; null if no queue does
	// Bottleneck is that of the trial at BottleneckAt, the lowest rate above the capacity that shows one. Older searches lack it.
	Bottleneck   *runrecord.Bottleneck `json:"bottleneck,omitempty"`
	BottleneckAt float64               `json:"bottleneck_at,omitempty"`

	SystemPromise *runrecord.Promise `json:"system_promise"` // rate-independent guarantees, such as the meaning of an ack
}

// Encode returns the capacity as one newline-terminated line of JSON.
func (c *Capacity) Encode() ([]byte, error) { return runrecord.EncodeLine("capacity", c) }

// UnmarshalJSON seals the commands that a stored case spells out.
func (c *Capacity) UnmarshalJSON(data []byte) error {
	type plain Capacity
	err := json.Unmarshal(data, (*plain)(c))
	c.Case = secret.Key(c.Case)
	return err
}

// ReadCapacity reads the result of the capacity search s. It returns nil and no error if the
// search has not finished.
func ReadCapacity(s *Session) (*Capacity, error) {
	return readObject[Capacity](s.Dir, CapacityFile, CapacitySchema)
}

// ReadCapacities reads the results in CapacityDir, sorted by directory name. It skips unfinished searches.
func ReadCapacities(s *Session) (all []*Capacity, err error) {
	for _, member := range s.Members() {
		capacities, err := readCapacitiesIn(member)
		if err != nil {
			return nil, err
		}
		all = append(all, capacities...)
	}
	return all, nil
}

func readCapacitiesIn(s *Session) ([]*Capacity, error) {
	// Unlike filepath.Glob, fs.Glob on a DirFS does not treat a "[" in s.Dir as part of the pattern.
	files, err := fs.Glob(os.DirFS(s.Dir), CapacityDir+"/*/"+CapacityFile)
	if err != nil {
		return nil, fmt.Errorf("capacities of session %s: %w", s.Dir, err)
	}
	var capacities []*Capacity
	for _, file := range files {
		searchDir := filepath.Join(s.Dir, filepath.Dir(file))
		c, err := readObject[Capacity](searchDir, CapacityFile, CapacitySchema)
		if err != nil {
			return nil, err
		}
		if c != nil {
			capacities = append(capacities, c)
		}
	}
	return capacities, nil
}

// RatePrefix returns the words that belong before MsgsPerSec: "at least ", or none.
func (c *Capacity) RatePrefix() string {
	if c.AtLeast {
		return "at least "
	}
	return ""
}

// RateSuffix returns the words that belong after MsgsPerSec. c may be nil.
func (c *Capacity) RateSuffix() string {
	if c != nil && c.Unconfirmed {
		return " (not confirmed)"
	}
	return ""
}

// BottleneckLines returns the lines of the bottleneck, with the rate at which it was seen.
func (c *Capacity) BottleneckLines() []string {
	lines := c.Bottleneck.Lines()
	if len(lines) > 0 && c.BottleneckAt > 0 {
		lines[0] += ", at " + phrase.Thousands(c.BottleneckAt) + " msg/s"
	}
	return lines
}
