package redis

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"felix/internal/plan/workload"
	"felix/internal/small/quantity"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/internal/disk"
)

// streamsSystem is the name of streams for --system.
const streamsSystem = "redis-streams"

// streams implements driver.Driver for Redis Streams. A message is an entry with one field, which publishers add with XADD. Each
// subscriber is a consumer of a group, reads with XREADGROUP, and acknowledges with XACK.
type streams struct{}

// payloadField names the field of an entry that holds the message.
const payloadField = "payload"

func (streams) Describe() driver.Traits {
	return driver.Traits{Schemes: schemes, Acks: driver.AcksRequired, ConcurrentSubscribe: true, Groups: true, Stores: true}
}

// Names of the settings. Those of the server are spelled as in its configuration.
const (
	setAppendOnly  = "appendonly"
	setAppendFsync = "appendfsync"
	setMaxMemory   = "maxmemory"
	setEviction    = "maxmemory-policy"
	setMaxLen      = "maxlen"
	setPrefetch    = "prefetch"

	auto = "auto"
	none = "none"
)

// Names of the facts that Promise needs beside the settings.
const (
	factNoSyncOnRewrite = "no-appendfsync-on-rewrite"
	factFileSystem      = "file_system"
	factReplicas        = "connected_replicas"
	// factOthersTrim is always unknown. Only a stream of the user's has it, since any client of theirs may trim that.
	factOthersTrim = "trimmed_by_others"
)

// serverSettings are parameters of the server, with its own defaults.
var serverSettings = []driver.Setting{
	{Name: setAppendOnly, Default: "no", Values: []string{"no", "yes"}, Help: "whether the server writes each command to a file"},
	{Name: setAppendFsync, Default: "everysec", Values: []string{"always", "everysec", "no"}, Help: "when the server syncs that file"},
	{Name: setMaxMemory, Default: "0", Help: "memory at which the server refuses entries or evicts keys, as 1gb; 0 = no limit"},
	{
		Name: setEviction, Default: "noeviction", Help: "which keys the server evicts at maxmemory",
		Values: []string{
			"noeviction", "allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl",
		},
	},
}

func (streams) Settings() []driver.Setting {
	return append([]driver.Setting{
		{
			Name: setMaxLen, Default: auto, ByClient: true, SlowReader: driver.SlowDrops,
			Help: "entries to which XADD trims a stream, read or not; auto trims only what has been read, and none nothing",
		},
		{Name: setPrefetch, Default: auto, ByClient: true, Help: "entries that a subscriber reads at once; auto is 500, or less if large"},
		clients.PingTimeout,
	}, serverSettings...)
}

// streamsOptions are the settings, parsed.
type streamsOptions struct {
	maxMemory int64 // 0 = no limit
	room      int64 // the part of maxMemory that others have left free
	maxLen    int64 // for XADD; 0 = none
	kept      int64 // entries of a stream beyond which a trimmer removes those that have been read; 0 = there is no trimmer
	prefetch  int64
	ping      driver.Timeout
}

func parseStreamsOptions(t *driver.Trial) (o streamsOptions, err error) {
	maxMemory, err := parseSize(strings.ToLower(t.Set[setMaxMemory]))
	if err != nil {
		return o, fmt.Errorf("%s=%s: want a size, as 512mb, or 0", setMaxMemory, t.Set[setMaxMemory])
	}
	o.maxMemory = int64(maxMemory)
	o.room = cmp.Or(freeBytesOf(t), o.maxMemory)
	switch value := t.Set[setMaxLen]; value {
	case none:
	case auto:
		if t.Set[factAccess] == "" {
			o.kept = keptEntries(&t.Case, o.room)
		}
	default:
		if o.maxLen, err = quantity.ParseCount(value); err != nil || o.maxLen < 1 {
			return o, fmt.Errorf("%s=%s: want %s, %s, or a number of entries from 1", setMaxLen, value, auto, none)
		}
	}
	const usualPrefetch, largestPrefetch = 500, 100_000
	o.prefetch = int64(max(1, min(usualPrefetch, t.InboxBytes()/t.Case.LargestMessage())))
	if free := bufferRoomOf(t); free > 0 {
		o.prefetch = max(1, min(o.prefetch, prefetchWithin(&t.Case, free)))
	}
	if value := t.Set[setPrefetch]; value != auto {
		if o.prefetch, err = quantity.ParseCount(value); err != nil || o.prefetch < 1 || o.prefetch > largestPrefetch {
			return o, fmt.Errorf("%s=%s: want %s, or 1 to %d", setPrefetch, value, auto, largestPrefetch)
		}
	}
	o.ping, err = t.Timeout(clients.PingTimeout.Name)
	return o, err
}

// Promise derives the meaning of an ack from the append-only file, and the fate of a slow subscriber from trimming and eviction.
func (streams) Promise(t *driver.Trial) (driver.Promise, error) {
	p := driver.Promise{Ack: driver.AckNone, SlowReader: driver.SlowCatchUp, Batch: t.Batch()}
	o, err := parseStreamsOptions(t)
	if err != nil {
		return p, err
	}
	if err := cmp.Or(clients.CheckSubConns(t), checkEffect(t, o), checkRoomForBacklog(&t.Case, o)); err != nil {
		return p, err
	}
	if t.Case.Acks != driver.AcksNone {
		p.Ack, p.AckAssumed = meaningOfAck(t)
	}
	switch _, given := t.Case.SystemSet[setEviction]; {
	case o.maxLen > 0:
		p.SlowReader = driver.SlowDrops
	case evicts(t, o):
		p.SlowReader, p.SlowReaderAssumed = driver.SlowDrops, t.Assumed(setMaxMemory, setEviction)
	case t.Facts != nil && t.Assumed(setEviction) && !given: // hosted servers differ from the default, and often do not tell
		p.SlowReader = driver.SlowUnknown
	default:
		p.SlowReaderAssumed = t.Assumed(setEviction, factOthersTrim)
	}
	// Only a subscriber that comes back reads again what it has not acknowledged.
	if workload.Has(&t.Case, workload.PlannedOutage) {
		p.MayResend = true
		if p.SlowReader == driver.SlowCatchUp {
			p.Delivery = driver.AtLeastOnce
		}
		if t.Case.Members() > 1 {
			p.Order = driver.OrderNone // a restarted server may have forgotten to whom it gave an entry
		}
	}
	p.FailoverLoses = p.Stores() && cmp.Or(t.Set[factReplicas], "0") != "0" // the server answers without waiting for them
	return p, nil
}

// meaningOfAck returns what holds for every acknowledged message. With appendfsync everysec the server puts off the write itself,
// for up to two seconds, while a sync is under way, and meanwhile answers.
func meaningOfAck(t *driver.Trial) (ack string, assumed bool) {
	if t.Set[setAppendOnly] != "yes" || t.Set[setAppendFsync] == "everysec" {
		return driver.AckReceived, false
	}
	fileSystem := t.Set[factFileSystem]
	if fileSystem == "" && !t.UsersServer { // the server does not run yet
		fileSystem = disk.FileSystemOf(os.TempDir())
	}
	assumed = t.Assumed(setAppendOnly, setAppendFsync)
	if t.Set[setAppendFsync] == "always" && t.Set[factNoSyncOnRewrite] != "yes" && !disk.InMemory(fileSystem) {
		return driver.AckSynced, assumed || fileSystem == ""
	}
	return driver.AckStored, assumed
}

// evicts reports whether the server deletes whole streams when its memory is full. The other policies take only keys that expire.
func evicts(t *driver.Trial, o streamsOptions) bool {
	return strings.HasPrefix(t.Set[setEviction], "allkeys-") && (o.maxMemory > 0 || t.Assumed(setMaxMemory))
}

// checkEffect refuses a setting that the bench's own server would ignore for lack of another.
func checkEffect(t *driver.Trial, o streamsOptions) error {
	given := t.Case.SystemSet
	switch {
	case t.UsersServer:
	case given[setAppendFsync] != "" && t.Set[setAppendOnly] != "yes":
		return fmt.Errorf("%s=%s has no effect without a file: add --system-set %s=yes", setAppendFsync, given[setAppendFsync], setAppendOnly)
	case given[setEviction] != "" && o.maxMemory == 0:
		return fmt.Errorf("%s=%s has no effect without a limit: add --system-set %s=1gb", setEviction, given[setEviction], setMaxMemory)
	}
	return nil
}

// checkRoomForBacklog returns an error if the streams or the server are too small for the backlog.
func checkRoomForBacklog(c *driver.Case, o streamsOptions) error {
	if !workload.Has(c, workload.PausedSubscribers) {
		return nil
	}
	if share := c.Backlog.Messages(c) / int64(c.AllStreams()); o.maxLen > 0 && o.maxLen <= share {
		return fmt.Errorf("%s=%d: a stream cannot hold its %d messages of --backlog %s", setMaxLen, o.maxLen, share, c.Backlog)
	}
	if o.maxMemory > 0 && o.maxMemory <= int64(c.Backlog) {
		return fmt.Errorf("%s=%d: the server cannot hold --backlog %s", setMaxMemory, o.maxMemory, c.Backlog)
	}
	return nil
}

// MaxBacklog stays well below the length at which XADD trims, and the memory at which the server refuses or evicts.
func (streams) MaxBacklog(t *driver.Trial) int64 {
	o, _ := parseStreamsOptions(t) // Promise has checked the settings
	const longest = 1 << 32        // so that the product fits
	byLength := min(o.maxLen, longest) * int64(t.Case.MessageBytes()) / 2
	shareOfRoom := 4
	if t.InUse { // where the benchmark lets only a part of what is free be under way
		shareOfRoom = 8
	}
	byMemory := clients.PayloadWithin(t, float64(o.room)/float64(shareOfRoom*t.Case.AllStreams()))
	return min(cmp.Or(byLength, byMemory), cmp.Or(byMemory, byLength))
}

// Windows implements driver.Windowed. Only the socket limits a publisher.
func (streams) Windows(t *driver.Trial) []driver.ClientWindow {
	o, _ := parseStreamsOptions(t) // Promise has checked the settings
	return []driver.ClientWindow{{Setting: setPrefetch, Receiving: true, Messages: o.prefetch, Count: t.Case.Subscribers()}}
}

func (streams) Serve(t *driver.Trial, at driver.Listen) driver.Command {
	var lines strings.Builder
	for _, s := range serverSettings {
		fmt.Fprintf(&lines, "%s %s\n", s.Name, t.Set[s.Name])
	}
	return serverCommand(t, at, lines.String())
}
