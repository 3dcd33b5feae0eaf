package store

import (
	"bytes"
	"encoding/json"
	"io"
	"sync"

	"felix/internal/record/runrecord"
)

// ReadSummaries is a faster Read for record files that run to gigabytes. It skips the large fields of each record, such as
// Subscribers and Conns (see summary), and so does not detect type errors inside these fields. The maps in Config are shared
// between records and must not be modified.
func ReadSummaries(r io.Reader, name string, onRecord func(line int, r *runrecord.Record) error, onBadLine func(*SyntaxError)) error {
	configs := newConfigCache()
	parse := func(_ int, line []byte) (*runrecord.Record, error) { return parseSummary(line, configs) }
	return readLines(r, name, parse, onRecord, onBadLine)
}

func parseSummary(line []byte, configs *configCache) (*runrecord.Record, error) {
	s := summary{Config: cachedConfig{cache: configs}}
	err := json.Unmarshal(line, &s)
	if err != nil || s.Schema != runrecord.Schema {
		// Prefer the schema error: a different schema would also explain any type error.
		if schemaErr := runrecord.CheckSchema(line, runrecord.Schema); schemaErr != nil {
			return nil, schemaErr
		}
		return nil, err
	}
	if err := s.Case.CheckFactors(); err != nil {
		return nil, err
	}
	s.Case.Case = s.Case.Restored()
	s.Record.Config, s.Record.Subscribers = s.Config.value, s.Subscribers
	return &s.Record, nil
}

// summary decodes a Record without its large fields. The outer fields shadow the Record fields that have the same JSON
// names.
type summary struct {
	runrecord.Record
	Subscribers groupsOnly `json:"subscribers"`
	Intervals   skipped    `json:"intervals"`
	Conns       skipped    `json:"conns"`
	Checkpoints skipped    `json:"checkpoints"`
	Wakeups     skipped    `json:"wakeups"`
	Stages      skipped    `json:"stages"`

	Config cachedConfig `json:"config"`
}

// skipped accepts any JSON value and stores nothing.
type skipped struct{}

func (*skipped) UnmarshalJSON([]byte) error { return nil }

// groupsOnly decodes of Record.Subscribers only what MemberShares needs.
type groupsOnly []runrecord.Subscriber

func (g *groupsOnly) UnmarshalJSON(text []byte) error {
	if !bytes.Contains(text, []byte(`"members"`)) {
		return nil
	}
	var all []runrecord.Subscriber
	err := json.Unmarshal(text, &all)
	*g = groupsOf(all)
	return err
}

func groupsOf(all []runrecord.Subscriber) (groups []runrecord.Subscriber) {
	for _, s := range all {
		if len(s.Members) > 0 {
			groups = append(groups, runrecord.Subscriber{Delivered: s.Delivered, Members: s.Members})
		}
	}
	return groups
}

// SummaryOf returns a copy of r as ReadSummaries would read it.
func SummaryOf(r *runrecord.Record) *runrecord.Record {
	s := *r
	// Keep this list in sync with the skipped fields of summary.
	s.Subscribers = groupsOf(r.Subscribers)
	s.Intervals = nil
	s.Conns = nil
	s.Checkpoints = nil
	s.Wakeups = nil
	s.Stages = nil
	return &s
}

// cachedConfig decodes each distinct Config only once. A file contains only a few distinct configs, but their repetitions
// make up a fifth of its text.
type cachedConfig struct {
	value runrecord.Config
	cache *configCache
}

func (c *cachedConfig) UnmarshalJSON(text []byte) (err error) {
	c.value, err = c.cache.decode(text)
	return err
}

// maxCachedConfigs limits the size of a configCache. Further configs are decoded every time.
const maxCachedConfigs = 512

// configCache maps JSON text to the decoded Config. It is safe for concurrent use.
type configCache struct {
	mu     sync.RWMutex
	byText map[string]runrecord.Config
}

func newConfigCache() *configCache { return &configCache{byText: map[string]runrecord.Config{}} }

// decode returns the Config that text encodes. Callers that pass equal texts may share its maps.
func (c *configCache) decode(text []byte) (runrecord.Config, error) {
	c.mu.RLock()
	config, ok := c.byText[string(text)]
	c.mu.RUnlock()
	if ok {
		return config, nil
	}
	if err := json.Unmarshal(text, &config); err != nil {
		return runrecord.Config{}, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.byText) < maxCachedConfigs {
		c.byText[string(text)] = config
	}
	return config, nil
}
