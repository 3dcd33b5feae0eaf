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
	settings := newSettingsCache()
	parse := func(_ int, line []byte) (*runrecord.Record, error) { return parseSummary(line, settings) }
	return readLines(r, name, parse, onRecord, onBadLine)
}

func parseSummary(line []byte, settings *settingsCache) (*runrecord.Record, error) {
	var s summary
	return s.decode(line, &s, settings)
}

// summary decodes a Record without any of its large fields.
type summary struct {
	lean
	Conns       skipped `json:"conns"`
	Checkpoints skipped `json:"checkpoints"`
	Wakeups     skipped `json:"wakeups"`
	Stages      skipped `json:"stages"`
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

// cachedConfig decodes each distinct map of settings only once. A file contains only a few of them, but their repetitions
// make up a fifth of its text.
type cachedConfig struct {
	runrecord.Config
	Broker    cachedSettings `json:"broker"`
	Client    cachedSettings `json:"client"`
	Transport cachedSettings `json:"transport"`
	System    cachedSettings `json:"system"`
}

func (c *cachedConfig) config() runrecord.Config {
	config := c.Config
	config.Broker, config.Client, config.Transport, config.System = c.Broker.value, c.Client.value, c.Transport.value, c.System.value
	return config
}

type cachedSettings struct {
	value map[string]runrecord.Setting
	cache *settingsCache
}

func (c *cachedSettings) UnmarshalJSON(text []byte) (err error) {
	c.value, err = c.cache.decode(text)
	return err
}

// maxCachedSettings limits the size of a settingsCache. Further maps are decoded every time.
const maxCachedSettings = 2048

// settingsCache maps JSON text to the decoded settings. It is safe for concurrent use.
type settingsCache struct {
	mu     sync.RWMutex
	byText map[string]map[string]runrecord.Setting
}

func newSettingsCache() *settingsCache {
	return &settingsCache{byText: map[string]map[string]runrecord.Setting{}}
}

// decode returns the settings that text encodes. Callers that pass equal texts may share them.
func (c *settingsCache) decode(text []byte) (map[string]runrecord.Setting, error) {
	c.mu.RLock()
	known, ok := c.byText[string(text)]
	c.mu.RUnlock()
	if ok {
		return known, nil
	}
	var settings map[string]runrecord.Setting
	if err := json.Unmarshal(text, &settings); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.byText) < maxCachedSettings {
		c.byText[string(text)] = settings
	}
	return settings, nil
}
