package redis

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/redis/resp"
)

// groupsOn stands for the trial's groups on a stream that stays.
func groupsOn(s *driver.Server, key string) driver.Object {
	return driver.Object{Kind: kindGroups, Name: clients.TrialPrefix(s) + "*", Within: key}
}

// Remove implements driver.Remover.
func (streams) Remove(ctx context.Context, _ *driver.Trial, s *driver.Server) error {
	if len(s.Own().All()) == 0 {
		return nil
	}
	return inDatabase(ctx, s, func(c *resp.Client) error {
		return cmp.Or(
			clients.RemoveEach(ctx, s, kindStream, 1, func(o driver.Object) error { return deleteStream(ctx, c, s, o) }),
			clients.RemoveEach(ctx, s, kindGroups, 1, func(o driver.Object) error { return destroyGroups(ctx, c, o) }))
	})
}

func deleteStream(ctx context.Context, c *resp.Client, s *driver.Server, o driver.Object) error {
	var deleted bool
	err := s.Own().Delete(o,
		func() (driver.Sighting, error) { return sightStream(ctx, c, s, o) },
		func() error {
			deleted = true
			return c.Do(ctx, "DEL", o.Name).Err
		})
	if err == nil && !deleted {
		s.Own().Add(groupsOn(s, o.Name))
	}
	return err
}

// sightStream looks for the trial's mark on a stream, and for the groups and entries of others.
func sightStream(ctx context.Context, c *resp.Client, s *driver.Server, o driver.Object) (seen driver.Sighting, err error) {
	groups, err := askGroups(ctx, c, o.Name)
	for _, g := range groups {
		if g.name == ownerGroup(s) {
			seen.Identity = g.name
		} else if !isOwnGroup(s, g) {
			seen.UsedBy = "the group " + g.name
		}
	}
	if o.Named && seen.Identity != "" && seen.UsedBy == "" {
		var others bool
		if _, others, err = leadingOwnEntries(ctx, c, s, o.Name, "+", math.MaxInt64); others {
			seen.UsedBy = "entries of others"
		}
	}
	switch {
	case isNoKey(err):
		seen.Gone = true
	case isNoPerm(err):
		seen.Unasked = "the user may not read it"
	case err != nil && !hasCode(err, "WRONGTYPE"):
		return seen, err
	}
	return seen, nil
}

// leadingOwnEntries counts the trial's entries at the start of a stream, up to an ID and a number, and reports whether one of others follows.
func leadingOwnEntries(ctx context.Context, c *resp.Client, s *driver.Server, key, upTo string, most int64) (n int64, others bool, err error) {
	const pageBytes, entryOverhead = 64 << 10, 64 // a reply takes the memory of a server that may be nearly full
	var payload []byte
	for from, page, largest := "-", int64(1), 0; n < most; page = min(2*page, int64(1+pageBytes/(largest+entryOverhead))) {
		entries, err := askRange(ctx, c, key, from, upTo, min(page, most-n))
		if len(entries) == 0 {
			return n, false, err
		}
		for _, entry := range entries {
			if payload = appendMessage(payload[:0], entry); !s.Wrote(payload) {
				return n, true, nil
			}
			n, largest = n+1, max(largest, len(payload))
		}
		from = "(" + idOf(entries[len(entries)-1])
	}
	return n, false, nil
}

func isOwnGroup(s *driver.Server, g groupInfo) bool {
	return strings.HasPrefix(g.name, clients.TrialPrefix(s))
}

func groupsOfOthers(ctx context.Context, c *resp.Client, s *driver.Server, key string) ([]groupInfo, error) {
	groups, err := askGroups(ctx, c, key)
	return slices.DeleteFunc(groups, func(g groupInfo) bool { return isOwnGroup(s, g) }), err
}

// destroyGroups deletes the groups that an object of kindGroups stands for.
func destroyGroups(ctx context.Context, c *resp.Client, all driver.Object) error {
	groups, err := askGroups(ctx, c, all.Within)
	for _, group := range groups {
		if err == nil && strings.HasPrefix(group.name, strings.TrimSuffix(all.Name, "*")) {
			err = c.Do(ctx, "XGROUP", "DESTROY", all.Within, group.name).Err
		}
	}
	if isNoKey(err) || hasCode(err, "WRONGTYPE") {
		return nil
	}
	return err
}
