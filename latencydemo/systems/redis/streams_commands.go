package redis

import (
	"cmp"
	"context"

	"felix/latencydemo/systems/redis/resp"
)

// streamInfo is the reply to XINFO STREAM.
type streamInfo struct {
	length int64
	lastID string
	// Servers before Redis 7 do not tell these.
	added        int64
	maxDeletedID string
}

func askStream(ctx context.Context, c *resp.Client, key string) (streamInfo, error) {
	r := c.Do(ctx, "XINFO", "STREAM", key)
	return streamInfo{
		length: r.Count("length"), lastID: r.Field("last-generated-id").Text,
		added: r.Count("entries-added"), maxDeletedID: r.Field("max-deleted-entry-id").Text,
	}, r.Err
}

// groupInfo is an item of the reply to XINFO GROUPS.
type groupInfo struct {
	name      string
	delivered entryID // the latest
	pending   int64
}

func askGroups(ctx context.Context, c *resp.Client, key string) (groups []groupInfo, err error) {
	r := c.Do(ctx, "XINFO", "GROUPS", key)
	for _, g := range r.Items {
		groups = append(groups, groupInfo{g.Field("name").Text, parseID(g.Field("last-delivered-id").Text), g.Count("pending")})
	}
	return groups, r.Err
}

// pendingIn reads the reply to XPENDING.
func pendingIn(r resp.Reply) (count int64, oldest entryID, err error) {
	count, err = r.At(0).Int()
	return count, parseID(r.At(1).Text), cmp.Or(r.Err, err)
}

// askRange returns at most count entries. Both IDs are included, unless one has "(" before it.
func askRange(ctx context.Context, c *resp.Client, key, from, to string, count int64) ([]resp.Reply, error) {
	r := c.Do(ctx, "XRANGE", key, from, to, "COUNT", decimal(count))
	return r.Items, r.Err
}

// trimBelow removes whole nodes of entries below an ID, but not more entries than limit. It returns their number.
func trimBelow(ctx context.Context, c *resp.Client, key, id string, limit int64) (int64, error) {
	return c.Do(ctx, "XTRIM", key, "MINID", "~", id, "LIMIT", decimal(limit)).Int()
}
