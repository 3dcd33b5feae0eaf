package redis

import (
	"cmp"
	"context"
	"os"
	"strconv"
	"strings"

	"felix/internal/machine/procfs"
	"felix/internal/plan/runsize"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/redis/resp"
)

// memoryInfo is what INFO tells about the room in a server. Hosted servers leave some figures out.
type memoryInfo struct {
	used    int64              // as the server compares it with the limit
	all     int64              // used, with the buffers of replicas and of the append-only file
	limit   driver.Told[int64] // 0 is none
	machine driver.Told[int64] // the memory of the server's machine
	evicts  bool               // or does not tell its policy
	// backlogGrows is true if the replication backlog, which keeps a copy of each message, has not reached its size.
	backlogGrows bool
	evicted      driver.Told[int64] // keys, since the server's start
	refused      int64              // commands, for lack of memory; INFO lists only the errors that have occurred

	ofClients      driver.Told[int64] // bytes, as the server compares them with maxmemory-clients
	evictedClients driver.Told[int64] // since the server's start
	ofLinks        int64              // bytes in the buffers of all links of a cluster
	replicas       int64

	saveFailed bool // the latest snapshot or write to the append-only file has, after which the server refuses writes
}

// figure returns a number from the reply to INFO.
func (in info) figure(name string) driver.Told[int64] {
	n, err := strconv.ParseInt(strings.TrimPrefix(in[name], "count="), 10, 64)
	if err != nil {
		return driver.Unknown[int64]("INFO does not tell " + name)
	}
	return driver.Known(n)
}

// unanswered returns what is known after a command has failed.
func unanswered[T any](command string, err error) driver.Told[T] {
	if isNoPerm(err) {
		rights := phrase.Distinct([]string{"+" + strings.ToLower(strings.ReplaceAll(command, " ", "|")), "+info", "+config|get", "+client|list"})
		return driver.Unknown[T]("the user may not call " + command).Unless("allow the user " + phrase.List(rights))
	}
	return driver.Unknown[T]("the server does not answer " + command)
}

// unlessRefusal returns err only if the server has not replied.
func unlessRefusal(err error) error {
	if isRefusal(err) {
		return nil
	}
	return err
}

func askMemory(ctx context.Context, c *resp.Client) (driver.Told[memoryInfo], error) {
	info, err := askInfo(ctx, c)
	if err != nil {
		return unanswered[memoryInfo]("INFO", err), unlessRefusal(err)
	}
	used := info.figure("used_memory")
	all, known := used.Get()
	if !known {
		return driver.Unknown[memoryInfo](used.WhyUnknown()), nil
	}
	m := memoryInfo{
		used: all, all: all, limit: info.figure("maxmemory"), machine: info.figure("total_system_memory"),
		evicts: info["maxmemory_policy"] != "noeviction", evicted: info.figure("evicted_keys"),
		ofClients: info.figure("mem_clients_normal"), evictedClients: info.figure("evicted_clients"),
	}
	m.saveFailed = info["rdb_last_bgsave_status"] == "err" || info["aof_last_write_status"] == "err"
	m.ofLinks, _ = info.figure("mem_cluster_links").Get() // it came together with their limit
	m.replicas, _ = info.figure("connected_slaves").Get()
	if exempt, told := info.figure("mem_not_counted_for_evict").Get(); told {
		m.used -= exempt
	}
	if refused, occurred := info.figure("errorstat_OOM").Get(); occurred {
		m.refused = refused
	}
	held, toldHeld := info.figure("mem_replication_backlog").Get()
	size, toldSize := info.figure("repl_backlog_size").Get()
	m.backlogGrows = info["repl_backlog_active"] == "1" && (!toldHeld || !toldSize || held < size)
	return driver.Known(m), nil
}

// askFreeBytes returns Facts.FreeBytes.
func askFreeBytes(ctx context.Context, c *resp.Client, t *driver.Trial, s *driver.Server) (free int64) {
	if !t.InUse {
		return 0
	}
	memory, _ := askMemory(ctx, c) // the survey reports an error, and what is unknown
	if m, known := memory.Get(); known {
		if limit, told := m.limit.Get(); told && limit > 0 {
			free = max(1, limit-m.used)
		}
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

func bytesOfConns(c *driver.Case) int64 { return int64(runsize.DemandOf(c).Conns) * bytesPerConn }

// rounding is that of the allocator, for a message that has a block of its own.
const rounding = 1.25

// sizeRatio returns how many times as large as the mean a message can be.
func sizeRatio(c *driver.Case) float64 {
	return float64(c.LargestMessage()) / float64(c.MessageBytes())
}

// survey implements driver.Survey for one node.
type survey struct {
	questioner
	load      driver.Room      // how the load takes memory
	buffered  driver.Room      // how it takes the memory of clients
	payload   float64          // bytes of a message
	sizeRatio float64          // of the largest message to the mean
	footprint driver.Footprint // in the memory
	files     files
	// more adds what is special to Pub/Sub or to Streams.
	more func(context.Context, *resp.Client, *driver.Look) error

	first, latest *memoryInfo
	config        driver.Told[config] // see learnConfig
}

// learnConfig must precede the first Look. After an error, the configuration stays unknown.
func (s *survey) learnConfig(ctx context.Context, c *resp.Client) {
	s.config, _ = askConfig(ctx, c, limitKey, clientMemoryKey, linkLimitKey, keyEventsKey)
}

// perConn returns the part of a connection of the trial that falls to this node.
func (s *survey) perConn() int64 {
	if s.server.Share == nil {
		return bytesPerConn
	}
	return int64(bytesPerConn * s.server.Share.Conns)
}

func (s *survey) Look(ctx context.Context) (look driver.Look, err error) {
	err = s.asking(ctx, func(c *resp.Client) error {
		if err := s.addOwnRooms(ctx, c, &look); err != nil {
			return err
		}
		return s.more(ctx, c, &look)
	})
	for i := range look.Rooms {
		look.Rooms[i].MostPerMessage = s.sizeRatio * look.Rooms[i].PerMessage
	}
	return look, err
}

// addOwnRooms adds all but those of s.more.
func (s *survey) addOwnRooms(ctx context.Context, c *resp.Client, look *driver.Look) error {
	memory, err := askMemory(ctx, c)
	if err != nil {
		return err
	}
	s.addRooms(memory, look)
	if m, known := memory.Get(); known {
		return s.addBufferRooms(ctx, c, &m, look)
	}
	return nil
}

// addRooms adds the memory and the disk.
func (s *survey) addRooms(memory driver.Told[memoryInfo], look *driver.Look) {
	const fillsServer = "the load fills the server or evicts keys"
	m, known := memory.OrDoubt(look, fillsServer)
	if !known {
		return
	}
	s.first, s.latest = cmp.Or(s.first, &m), &m
	s.addDiskRoom(look)
	load := s.load
	load.PerConn = s.perConn()
	if m.backlogGrows {
		load.PerMessage += s.payload
	}
	limit, toldLimit := m.limit.OrDoubt(look, fillsServer)
	if toldLimit && limit > 0 {
		s.addMaxMemory(&m, limit, load, look)
	}
	load.Name = "the memory of the server's machine or container"
	local, isLocal := procfs.MemoryRoomOf(os.DirFS("/"), s.server.Pid)
	if machine, told := m.machine.Get(); isLocal {
		load.Size, load.Free = local.Size, local.Free
		look.Rooms = append(look.Rooms, load)
	} else if told && machine > 0 { // of which a container or other programs may leave the server less
		load.Size, load.Free = machine, machine-m.all
		look.Rooms = append(look.Rooms, load)
	}
	if toldLimit && limit == 0 && !isLocal {
		f := s.footprint
		if f.PerConn = load.PerConn; m.backlogGrows || m.replicas > 0 {
			f = f.Plus(driver.Footprint{PerMessage: s.payload * rounding * float64(1+m.replicas)})
		}
		look.DoubtSpace("the load fills the memory of the server's machine", freeUntold, "give the server a maxmemory", f)
	}
}

func (s *survey) addMaxMemory(m *memoryInfo, limit int64, r driver.Room, look *driver.Look) {
	r.Name, r.Size, r.Free = "the server's memory (maxmemory)", limit, limit-m.used
	if m.evicts {
		before, toldBefore := s.first.evicted.Get()
		if now, told := m.evicted.OrDoubt(look, "the server evicts keys during the run"); told && toldBefore {
			r.Overflowed = now - before
		}
		r.WhenFull = driver.EvictsKeys
		look.Rooms = append(look.Rooms, r)
	}
	r.WhenFull, r.Overflowed = driver.RefusesWrites, m.refused-s.first.refused // as a server does that finds no key to evict
	look.Rooms = append(look.Rooms, r)
}

const moreMemoryHint, freeUntold = "give the server more memory", "Redis does not tell how much is free there"
