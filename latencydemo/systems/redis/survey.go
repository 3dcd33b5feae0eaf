package redis

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"felix/internal/machine/procfs"
	"felix/latencydemo/driver"
)

// memoryInfo is what INFO tells about the room in a server. A figure that it leaves out is 0.
type memoryInfo struct {
	used, limit int64 // as the server compares them; a limit of 0 is none
	all         int64 // used, with the buffers of replicas and of the append-only file
	machine     int64 // the memory of the server's machine
	evicts      bool
	// backlogGrows is true if the replication backlog, which keeps a copy of each message, has not reached its size.
	backlogGrows     bool
	evicted, refused int64 // keys, and commands for lack of memory, since the server's start
}

func askMemory(ctx context.Context, c *redis.Client) (memoryInfo, error) {
	info := c.InfoMap(ctx)
	number := func(section, name string) int64 {
		n, _ := strconv.ParseInt(strings.TrimPrefix(info.Item(section, name), "count="), 10, 64)
		return n
	}
	all := number("Memory", "used_memory")
	return memoryInfo{
		used: all - number("Memory", "mem_not_counted_for_evict"), limit: number("Memory", "maxmemory"),
		all: all, machine: number("Memory", "total_system_memory"),
		evicts: info.Item("Memory", "maxmemory_policy") != "noeviction",
		backlogGrows: number("Replication", "repl_backlog_active") == 1 &&
			number("Memory", "mem_replication_backlog") < number("Replication", "repl_backlog_size"),
		evicted: number("Stats", "evicted_keys"), refused: number("Errorstats", "errorstat_OOM"),
	}, info.Err()
}

// askFreeBytes returns Facts.FreeBytes.
func askFreeBytes(ctx context.Context, c *redis.Client, t *driver.Trial, s *driver.Server) (free int64) {
	if !t.InUse {
		return 0
	}
	if m, _ := askMemory(ctx, c); m.limit > 0 { // the survey reports an error
		free = max(1, m.limit-m.used)
	}
	if local, _ := procfs.MemoryRoomOf(os.DirFS("/"), s.Pid); local.ByCgroup && (free == 0 || local.Free < free) {
		free = max(1, local.Free)
	}
	return free
}

// freeBytesOf returns what askFreeBytes has found, or 0 before that.
func freeBytesOf(t *driver.Trial) int64 {
	if t.Facts == nil {
		return 0
	}
	return t.Facts.FreeBytes
}

// bytesPerConn is what the server allocates for the queries and the replies of a new client.
const bytesPerConn = 40 << 10

// survey implements driver.Survey.
type survey struct {
	server  *driver.Server
	dial    func(context.Context, *driver.Server, ...func(*redis.Options)) (*redis.Client, error)
	load    driver.Room // how the load takes memory
	payload float64     // bytes of a message
	// more adds what is special to Pub/Sub or to Streams.
	more func(context.Context, *redis.Client, *driver.Look) error

	client *redis.Client // nil before the first look, and after an error
	first  *memoryInfo
}

func (s *survey) Look(ctx context.Context) (look driver.Look, err error) {
	if s.client == nil {
		if s.client, err = s.dial(ctx, s.server); err != nil {
			return look, err
		}
	}
	c := s.client
	stop := context.AfterFunc(ctx, func() { _ = c.Close() }) // which alone ends a wait for a reply
	if err = s.addMemory(ctx, &look); err == nil {
		err = s.more(ctx, c, &look)
	}
	if !stop() || err != nil {
		s.Close()
	}
	return look, err
}

func (s *survey) addMemory(ctx context.Context, look *driver.Look) error {
	m, err := askMemory(ctx, s.client)
	if err != nil && !isRefusal(err) {
		return err
	}
	if m.all == 0 || m.limit == 0 && m.machine == 0 {
		look.Doubts = append(look.Doubts, "the load fills the server's memory or evicts keys, because INFO does not tell this user of that")
		return nil
	}
	if s.first == nil {
		s.first = &m
	}
	load := s.load
	if load.PerConn = bytesPerConn; m.backlogGrows {
		load.PerMessage += s.payload
	}
	if r := load; m.limit > 0 {
		r.Name, r.Size, r.Free = "the server's memory (maxmemory)", m.limit, m.limit-m.used
		if m.evicts {
			r.WhenFull, r.Overflowed = driver.EvictsKeys, m.evicted-s.first.evicted
			look.Rooms = append(look.Rooms, r)
		}
		r.WhenFull, r.Overflowed = driver.RefusesWrites, m.refused-s.first.refused // as a server does that finds no key to evict
		look.Rooms = append(look.Rooms, r)
	}
	if r := load; m.machine > 0 {
		r.Name, r.Size, r.Free = "the memory of the server's machine or container", m.machine, m.machine-m.all
		if local, known := procfs.MemoryRoomOf(os.DirFS("/"), s.server.Pid); known {
			r.Size, r.Free = local.Size, local.Free
		} else if m.limit == 0 {
			look.Doubts = append(look.Doubts, "the load exceeds the memory that a container or other programs leave the server, because it has no maxmemory")
		}
		look.Rooms = append(look.Rooms, r)
	}
	return nil
}

func (s *survey) Close() {
	if s.client != nil {
		_ = s.client.Close() // it has only asked
		s.client = nil
	}
}

const moreMemoryHint = "give the server more memory"

// Survey implements driver.Surveyor. A channel stores nothing, but what waits for a subscriber counts towards maxmemory.
func (pubSub) Survey(_ context.Context, t *driver.Trial, s *driver.Server) (driver.Survey, error) {
	const headerBytes = 64
	payload, copies := float64(t.Case.MessageBytes()+headerBytes), max(1, t.Case.Fanout)
	mayHaveOthers := s.StreamsNamed && t.End == driver.BothEnds
	return &survey{
		server: s, dial: dial, payload: payload,
		load: driver.Room{PerMessage: payload * float64(copies), Frees: true, Hint: moreMemoryHint},
		more: func(ctx context.Context, c *redis.Client, look *driver.Look) error {
			if mayHaveOthers && c.PubSubNumSub(ctx, s.Streams[0]).Val()[s.Streams[0]] > 0 {
				look.Doubts = append(look.Doubts, fmt.Sprintf(
					"the server cuts off the other subscribers of %s, because they get the load too and may not keep up", s.Streams[0]))
			}
			mayHaveOthers = false // later looks would count the trial's own
			return nil
		},
	}, nil
}
