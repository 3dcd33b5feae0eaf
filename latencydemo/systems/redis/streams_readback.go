package redis

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// ReadsExactly implements driver.ExactReader.
func (streams) ReadsExactly() {}

// ReadBack reads the stream with XRANGE, which changes nothing.
func (streams) ReadBack(ctx context.Context, t *driver.Trial, s *driver.Server, r driver.Reading) error {
	o, err := parseStreamsOptions(t)
	if err != nil {
		return err
	}
	err = inDatabase(ctx, s, func(c *redis.Client) error {
		f := finalRead{Reading: r, streamsOptions: o, client: c, key: s.Streams[r.Stream], from: endInFact(r.From)}
		if err := f.run(ctx); err != nil && !isNoKey(err) {
			return err
		}
		if evicts(t, o) || t.Assumed(setEviction) {
			return f.checkNotEvicted(ctx, t, s)
		}
		return nil
	})
	if isNoPerm(err) {
		return fmt.Errorf("%w: %w", driver.ErrUnknown, err)
	}
	return err
}

// finalRead is one reading of a stream.
type finalRead struct {
	driver.Reading
	streamsOptions
	client *redis.Client
	key    string
	from   streamEnd // before the trial
}

func (f *finalRead) run(ctx context.Context) error {
	info, err := f.client.XInfoStream(ctx, f.key).Result()
	if err != nil {
		return err
	}
	end := endOf(info)
	position := max(f.from.added, end.added-info.Length)
	var payload []byte
	for last := f.from.last; last.compare(end.last) < 0; {
		entries, err := f.client.XRangeN(ctx, f.key, "("+last.String(), end.last.String(), f.prefetch).Result()
		if err != nil {
			return err
		}
		if len(entries) == 0 {
			break
		}
		for _, entry := range entries {
			payload = appendMessage(payload[:0], entry)
			clients.FoundInLog(f.Reading, 0, position, payload)
			position++
		}
		last = parseID(entries[len(entries)-1].ID)
	}
	if info, err = f.client.XInfoStream(ctx, f.key).Result(); err != nil { // again, since others may trim during the read
		return err
	}
	return f.reportTrim(info)
}

// reportTrim tells how much of the stream is gone.
func (f *finalRead) reportTrim(info *redis.XInfoStream) error {
	limit := cmp.Or(f.maxLen, f.kept)
	full := limit > 0 && info.Length >= limit // neither way of trimming goes below its limit
	switch {
	case parseID(info.MaxDeletedEntryID).compare(f.from.last) > 0:
		return fmt.Errorf("%w: a client has deleted entries of stream %s with XDEL", driver.ErrUnknown, f.key)
	case info.EntriesAdded < info.Length && (full || f.from.last != entryID{}):
		return fmt.Errorf("%w: before Redis 7, a server does not count what was trimmed from stream %s", driver.ErrUnknown, f.key)
	}
	trim := driver.Trim{From: f.from.added, Start: info.EntriesAdded - info.Length, End: info.EntriesAdded, Full: full}
	return clients.ReportTrim(f.Reading, "stream "+f.key, trim)
}

// checkNotEvicted returns an error if the stream is no longer the one with which the trial began. What a server evicts as it is told
// to is not lost.
func (f *finalRead) checkNotEvicted(ctx context.Context, t *driver.Trial, s *driver.Server) error {
	evicted := fmt.Errorf("%w: stream %s has been deleted, which its %s may have told the server to do", driver.ErrUnknown, f.key, setEviction)
	info, err := f.client.XInfoStream(ctx, f.key).Result()
	if isNoKey(err) || err == nil && info.EntriesAdded < f.from.added {
		return evicted
	}
	if err != nil || t.Assumed(factOthersTrim) { // a stream of the user's has no owner
		return err
	}
	groups, err := f.client.XInfoGroups(ctx, f.key).Result()
	if err == nil && !slices.ContainsFunc(groups, func(g redis.XInfoGroup) bool { return g.Name == ownerGroup(s) }) {
		return evicted
	}
	return err
}
