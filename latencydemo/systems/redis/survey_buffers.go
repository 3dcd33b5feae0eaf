package redis

import (
	"context"
	"strconv"
	"strings"

	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/redis/resp"
)

// This file watches the limits at which a server ends connections that are not those of subscribers, or not only.

const (
	clientMemoryKey = "maxmemory-clients"
	linkLimitKey    = "cluster-link-sendbuf-limit"
	keyEventsKey    = "notify-keyspace-events"
)

// factClientMemory is maxmemory-clients in bytes. A server without that limit lacks the fact.
const factClientMemory = clientMemoryKey

// config has parameters of a server by name. It lacks those that the server does not have.
type config map[string]string

func askConfig(ctx context.Context, c *resp.Client, names ...string) (driver.Told[config], error) {
	all := config{}
	for _, name := range names { // before Redis 7, the command takes only one
		told := c.Do(ctx, "CONFIG", "GET", name)
		if err := told.Err; err != nil {
			return unanswered[config]("CONFIG GET", err), unlessRefusal(err)
		}
		all[name] = told.Field(name).Text
	}
	return driver.Known(all), nil
}

// configValue returns a parameter, or "" if the server does not tell it.
func configValue(ctx context.Context, c *resp.Client, name string) string {
	return c.Do(ctx, "CONFIG", "GET", name).Field(name).Text
}

// clientMemory returns the bytes that all clients may take together, or 0 for no limit. The server never goes below 128 KiB.
func (c config) clientMemory(maxMemory int64) int64 {
	const least = 128 << 10
	number, isShare := strings.CutSuffix(c[clientMemoryKey], "%")
	n, _ := strconv.ParseInt(number, 10, 64) // 0 if the server lacks the parameter
	switch {
	case n <= 0 || isShare && maxMemory == 0:
		return 0
	case isShare:
		return max(least, int64(float64(maxMemory)*float64(n)/100))
	}
	return max(least, n)
}

// announcesEntries reports whether each XADD also goes to the subscribers of keyspace notifications.
func (c config) announcesEntries() bool {
	return strings.ContainsAny(c[keyEventsKey], "KE") && strings.ContainsAny(c[keyEventsKey], "tA")
}

// addClientMemory sets factClientMemory in set, so that the trial's own clients can keep well within it.
func addClientMemory(ctx context.Context, c *resp.Client, t *driver.Trial, set map[string]string) {
	if !t.InUse {
		return
	}
	conf := config{clientMemoryKey: configValue(ctx, c, clientMemoryKey)}
	memory, _ := askInfo(ctx, c, "memory") // the survey reports an error, and what is unknown
	maxMemory, _ := memory.figure("maxmemory").Get()
	if limit := conf.clientMemory(maxMemory); limit > 0 {
		set[factClientMemory] = strconv.FormatInt(limit, 10)
	}
}

// bufferRoomOf returns how much the buffers of the trial's clients could take, or 0 if no limit is known.
func bufferRoomOf(t *driver.Trial) int64 {
	limit, _ := strconv.ParseInt(t.Set[factClientMemory], 10, 64) // 0 without the fact
	if free := freeBytesOf(t); limit == 0 || 0 < free && free < limit {
		return free
	}
	return limit
}

// addBufferRooms adds the memory of all clients, and the buffers towards other nodes.
func (s *survey) addBufferRooms(ctx context.Context, c *resp.Client, m *memoryInfo, look *driver.Look) error {
	conf, told := s.config.Get()
	evicted, mayEvict := m.evictedClients.Get() // since Redis 7
	if !told && mayEvict {
		s.config.OrDoubt(look, "a limit on buffers makes the server disconnect others")
	}
	maxMemory, _ := m.limit.Get()
	if limit := conf.clientMemory(maxMemory); limit > 0 || mayEvict {
		r := driver.Room{Name: "the memory of all clients (" + clientMemoryKey + ")", WhenFull: driver.EvictsClients, Hint: "raise that limit"}
		if before, counted := s.first.evictedClients.Get(); counted && mayEvict {
			r.Overflowed = evicted - before
		}
		if limit > 0 { // or else only the count is of use
			if used, known := m.ofClients.OrDoubt(look, "the server disconnects clients of others"); known {
				r.Size, r.Free, r.Frees = limit, max(0, limit-used), true
				r.PerMessage, r.PerConn, r.AtMost = s.buffered.PerMessage, s.perConn(), s.buffered.AtMost
			}
		}
		look.Rooms = append(look.Rooms, r)
	}
	if limit, _ := strconv.ParseInt(conf[linkLimitKey], 10, 64); limit > 0 && m.ofLinks > 0 {
		look.Rooms = append(look.Rooms, s.roomOfNodes("the buffer of a link of the cluster ("+linkLimitKey+")", limit, m.ofLinks))
	}
	if m.replicas == 0 {
		return nil
	}
	return s.addReplicaRoom(ctx, c, look)
}

// addReplicaRoom keeps a slow replica from being cut off, after which it may have to copy all data anew.
func (s *survey) addReplicaRoom(ctx context.Context, c *resp.Client, look *driver.Look) error {
	const harm = "the server cuts off a slow replica"
	conf, _ := s.config.Get()
	limit, told := limitIn(conf[limitKey], "slave", "replica")
	if !told {
		look.DoubtUnless(harm, "CONFIG GET does not tell "+limitKey, s.config.Remedy())
		limit = bufferLimit{hard: 256 << 20, soft: 64 << 20} // the default
	}
	if limit.lowest() == 0 {
		return nil
	}
	listed, err := askBuffers(ctx, c, "slave")
	if buffers, known := listed.OrDoubt(look, harm); known {
		name := "the output buffer of a replica (" + limitKey + phrase.Either(told, ")", ", assumed)")
		look.Rooms = append(look.Rooms, s.roomOfNodes(name, limit.lowest(), buffers.fullestUpTo(anyClient)))
	}
	return err
}

func (s *survey) roomOfNodes(name string, size, used int64) driver.Room {
	return driver.Room{
		Name: name, WhenFull: driver.CutsOffNodes, Hint: "raise that limit",
		Size: size, Free: max(0, size-used), PerMessage: s.payload * rounding, Frees: true, Guessed: true,
	}
}
