package redis

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/redis/resp"
)

// ReadsExactly implements driver.ExactReader.
func (streams) ReadsExactly() {}

// ReadBack reads the stream with XRANGE, which changes nothing.
func (streams) ReadBack(ctx context.Context, t *driver.Trial, s *driver.Server, r driver.Reading) error {
	o, err := parseStreamsOptions(t)
	if err != nil {
		return err
	}
	err = inDatabase(ctx, s, func(c *resp.Client) error {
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
	client *resp.Client
	key    string
	from   streamEnd // before the trial
}

func (f *finalRead) run(ctx context.Context) error {
	info, err := askStream(ctx, f.client, f.key)
	if err != nil {
		return err
	}
	end := endOf(info)
	position := max(f.from.added, end.added-info.length)
	var payload []byte
	for last := f.from.last; last.compare(end.last) < 0; {
		entries, err := askRange(ctx, f.client, f.key, "("+last.String(), end.last.String(), f.prefetch)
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
		last = parseID(idOf(entries[len(entries)-1]))
	}
	if info, err = askStream(ctx, f.client, f.key); err != nil { // again, since others may trim during the read
		return err
	}
	return f.reportTrim(info)
}

// reportTrim tells how much of the stream is gone.
func (f *finalRead) reportTrim(info streamInfo) error {
	limit := cmp.Or(f.maxLen, f.kept)
	full := limit > 0 && info.length >= limit // neither way of trimming goes below its limit
	switch {
	case parseID(info.maxDeletedID).compare(f.from.last) > 0:
		return fmt.Errorf("%w: a client has deleted entries of stream %s with XDEL", driver.ErrUnknown, f.key)
	case info.added < info.length && (full || f.from.last != entryID{}):
		return fmt.Errorf("%w: before Redis 7, a server does not count what was trimmed from stream %s", driver.ErrUnknown, f.key)
	}
	trim := driver.Trim{From: f.from.added, Start: info.added - info.length, End: info.added, Full: full}
	return clients.ReportTrim(f.Reading, "stream "+f.key, trim)
}

// checkNotEvicted returns an error if the stream is no longer the one with which the trial began. What a server evicts as it is told
// to is not lost.
func (f *finalRead) checkNotEvicted(ctx context.Context, t *driver.Trial, s *driver.Server) error {
	evicted := fmt.Errorf("%w: stream %s has been deleted, which its %s may have told the server to do", driver.ErrUnknown, f.key, setEviction)
	info, err := askStream(ctx, f.client, f.key)
	if isNoKey(err) || err == nil && info.added < f.from.added {
		return evicted
	}
	if err != nil || t.Assumed(factOthersTrim) { // a stream of the user's has no owner
		return err
	}
	groups, err := askGroups(ctx, f.client, f.key)
	if err == nil && !slices.ContainsFunc(groups, func(g groupInfo) bool { return g.name == ownerGroup(s) }) {
		return evicted
	}
	return err
}
