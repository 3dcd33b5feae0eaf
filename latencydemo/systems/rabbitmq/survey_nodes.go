package rabbitmq

import (
	"context"
	"math"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/latencydemo/driver"
)

// A node that is short of memory or disk raises an alarm, which blocks every publisher of its cluster.

const (
	statisticsAge = 5 * time.Second  // the default of collect_statistics_interval
	diskCheckAge  = 10 * time.Second // the longest time between two looks of a node at its disk
)

// What RabbitMQ needs, in bytes and on the high side.
const (
	connectionMemory = 128 << 10
	heldOverhead     = 1 << 10   // of a message that a queue has in memory
	indexMemory      = 64        // of one that it has on the disk
	storedOverhead   = 400       // of a message on the disk
	quorumLogMemory  = 512 << 20 // the default size of the write-ahead log, all of which stays in memory
	garbage          = 128 << 20 // of acknowledged messages, until their memory is collected or their files are deleted
	classicCache     = 2048      // messages that a classic queue has in memory, from version 3.12 on
)

// demand is what the load takes on a node that has all its queues.
type demand struct {
	size, copies float64 // of a message
	cached       float64 // the most bytes of messages that stay in memory
	unread       bool    // a queue of the user's keeps the messages
	// outlives is true if a message may take room after the run's subscribers have got it: in a log, or in a queue of others.
	outlives bool
	// written is true if the messages may be persistent. Those can pile up in memory on their way to the disk, also after their acks.
	written bool
}

func (v *survey) demand() demand {
	c := &v.trial.Case
	d := demand{size: float64(c.MessageBytes()), written: v.persistent || v.trial.End == driver.FarEnd}
	add := func(quorum bool, copies float64) {
		switch d.copies += copies; {
		case quorum:
			d.cached, d.outlives = max(d.cached, quorumLogMemory), true
		case v.conn.isAtLeast(3, 12):
			d.cached += copies * float64(c.AllStreams()) * classicCache * (d.size + heldOverhead)
		default:
			d.cached = math.Inf(1)
		}
	}
	if r, onPath := routeOf(v.server.Streams[0]); !onPath || r.ownStem != "" {
		add(v.quorum, float64(max(1, c.Fanout)))
	}
	for _, q := range v.reached {
		feedsMiddle := v.trial.End == driver.NearEnd && q.surely && len(v.reached) <= len(v.server.Streams)
		d.outlives = d.outlives || q.Type == amqp.QueueTypeStream || !q.subscribed && !feedsMiddle
		if q.surely && !q.own {
			add(q.Type == amqp.QueueTypeQuorum, q.share)
			d.unread = d.unread || !q.isRead() && !q.isLimited()
		}
	}
	if d.copies == 0 { // the queues of the middle are unknown
		add(false, 1)
		d.outlives = true
	}
	return d
}

// nodeStatus is what the management API tells of a node. The figures are missing while it is down, or has no statistics.
type nodeStatus struct {
	Name        string `json:"name"`
	MemoryUsed  figure `json:"mem_used"`
	MemoryLimit figure `json:"mem_limit"`
	MemoryAlarm bool   `json:"mem_alarm"`
	DiskFree    figure `json:"disk_free"`
	DiskLimit   figure `json:"disk_free_limit"`
	DiskAlarm   bool   `json:"disk_free_alarm"`
	Running     *bool  `json:"running"`
}

type nodeWatch struct {
	demand
	nodes   []nodeStatus
	untold  error
	askedAt time.Time
	alarms  map[string]alarm // by room
}

// alarm counts how often a room has become full. That it was full at first is not the run's doing.
type alarm struct {
	on     bool
	raised int64
}

func (w *nodeWatch) look(ctx context.Context, m *management) (look driver.Look, err error) {
	const columns, pause = "name,running,mem_used,mem_limit,mem_alarm,disk_free,disk_free_limit,disk_free_alarm", time.Second
	if w.untold == nil && time.Since(w.askedAt) > pause {
		if w.nodes, err = fetch[[]nodeStatus](ctx, m, columns, "nodes"); err != nil && !isUntold(err) {
			return look, err
		}
		w.untold, w.askedAt = err, time.Now()
	}
	const harm = "the load fills the server's memory or disk"
	if w.untold != nil {
		look.DoubtSpace(harm, w.untold.Error(), remedyFor(w.untold), w.footprint())
	} else if len(w.nodes) == 0 {
		look.Doubt(harm, "the management API lists no nodes")
	}
	for _, n := range w.nodes {
		if n.Running != nil && !*n.Running { // it takes no load
			continue
		}
		if left, known := n.headroom(n.MemoryLimit, n.MemoryUsed).OrDoubt(&look, harm); known {
			look.Rooms = append(look.Rooms, w.withAlarm(w.memory(n.Name, left), n.MemoryAlarm))
		}
		if left, known := n.headroom(n.DiskFree, n.DiskLimit).OrDoubt(&look, harm); known {
			look.Rooms = append(look.Rooms, w.withAlarm(w.disk(n.Name, left), n.DiskAlarm))
		}
	}
	return look, nil
}

// headroom is in bytes.
type headroom struct{ size, free int64 }

// headroom returns what is left of one figure of the node beside another.
func (n nodeStatus) headroom(size, taken figure) driver.Told[headroom] {
	whole, toldWhole := size.Get()
	part, toldPart := taken.Get()
	if !toldWhole || !toldPart {
		return driver.Unknown[headroom]("the management API lacks figures of " + n.Name)
	}
	return driver.Known(headroom{whole, max(0, whole-part)})
}

func (w *nodeWatch) withAlarm(r driver.Room, on bool) driver.Room {
	if w.alarms == nil {
		w.alarms = map[string]alarm{}
	}
	a, known := w.alarms[r.Name]
	if on && known && !a.on {
		a.raised++
	}
	if a.on = on; on {
		r.Free = 0
	}
	w.alarms[r.Name], r.Overflowed = a, a.raised
	return r
}

func (d demand) memory(node string, left headroom) driver.Room {
	r := driver.Room{
		Name: "the memory of " + node + " (vm_memory_high_watermark)", WhenFull: driver.RefusesWrites, Hint: "raise that watermark",
		Size: left.size, Free: left.free, Age: statisticsAge, FreedByDelivery: !d.outlives && !d.written && left.free > garbage,
		PerMessage: d.size + d.copies*heldOverhead, PerConn: connectionMemory, Frees: !d.unread, Lasting: d.unread,
	}
	if d.cached < float64(r.Free)/2 { // collecting the garbage can take as much again
		r.PerMessage = d.copies * indexMemory
	}
	return r
}

// footprint counts each copy of a message both in the memory and on the disk.
func (d demand) footprint() driver.Footprint {
	return driver.Footprint{
		PerMessage: d.copies * (2*d.size + heldOverhead + storedOverhead), PerConn: connectionMemory, Lasting: d.unread || d.outlives,
	}
}

// disk counts transient messages too, because a long queue writes them out.
func (d demand) disk(node string, left headroom) driver.Room {
	return driver.Room{
		Name: "the disk of " + node + " (disk_free_limit)", WhenFull: driver.RefusesWrites, Hint: "make room on that disk",
		Size: left.size, Free: left.free, Age: statisticsAge + diskCheckAge, FreedByDelivery: !d.outlives && left.free > garbage,
		PerMessage: d.copies * (d.size + storedOverhead), Frees: !d.unread, Lasting: d.unread,
	}
}
