package suspect

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/internal/small/quantity"
)

// counter words what shows that a limit has held nothing back in the trials, and would not at another level. Otherwise it returns "".
type counter func(trials []*runrecord.Record, level int64) string

// buffers has the settings that size a queue or a window, or say what happens when it is full. Some have no counter.
var buffers = map[string]counter{
	"client.publish_inflight_bytes":      queue(1, inBytes),
	"client.publish_queue_depth":         queue(2, inItems),
	"broker.pub_inflight_bytes":          queue(3, inBytes),
	"broker.pub_conn_inflight_bytes":     queue(3, inBytesOfConn),
	"broker.pub_queue_depth":             queue(4, inItems),
	"broker.subscriber_queue_capacity":   queue(5, inItems),
	"broker.subscriber_queue_max_bytes":  queue(5, inBytes),
	"broker.subscriber_lane_queue_depth": queue(6, inItems),
	"broker.subscriber_egress_max_bytes": queue(6, inBytes),
	"client.client_sub_queue_capacity":   queue(7, inItems),
	"transport.stream_recv_window":       window("stream_recv_window", func(h *runrecord.Held) int64 { return h.StreamDataBlocked + h.StreamCreditNs }),
	"transport.conn_recv_window":         window("conn_recv_window", func(h *runrecord.Held) int64 { return h.DataBlocked + h.ConnCreditNs }),

	"broker.subscriber_queue_max_bytes_total": nil, "broker.pub_ingress_wait": nil,
	"broker.subscriber_queue_policy": nil, "broker.subscriber_lane_queue_policy": nil, "client.client_sub_queue_policy": nil,
	"transport.udp_recv_buffer": nil, "transport.udp_send_buffer": nil, "transport.recv_gate_bytes": nil, "profile": nil,
}

// changesBuffer reports whether slices would cancel s under a flood, because each of them begins with empty buffers.
func changesBuffer(s grid.Suspect) bool {
	return slices.ContainsFunc(s.Change, func(word string) bool {
		factor, _, _ := strings.Cut(word, "=")
		_, found := buffers[factor]
		return found
	})
}

// Counter returns the counters that rule s out in these whole records of the unchanged case, or "" if it needs pairs. The user's
// own settings always get those.
func Counter(s grid.Suspect, trials []*runrecord.Record) string {
	if s.Undoes || len(trials) == 0 {
		return ""
	}
	var counters []string
	for _, word := range s.Change {
		factor, text, _ := strings.Cut(word, "=")
		section, key := workload.SettingFactor(factor)
		if buffers[factor] == nil {
			return ""
		}
		plain, _ := workload.SettingValue(section.Name, key, text)
		level, _ := strconv.ParseInt(plain, 10, 64) // 0 after an error, which no counter is below
		counters = append(counters, buffers[factor](trials, level))
	}
	if slices.Contains(counters, "") {
		return ""
	}
	return strings.Join(counters, ", and ")
}

// gauge reads one limit of a checkpoint.
type gauge struct {
	read func(*runrecord.Checkpoint) (highWater, bound *int64)
	text func(int64) string
}

var (
	inItems       = gauge{func(c *runrecord.Checkpoint) (_, _ *int64) { return c.HighWater, c.BoundItems }, func(n int64) string { return phrase.Count(int(n), "place") }}
	inBytes       = gauge{func(c *runrecord.Checkpoint) (_, _ *int64) { return c.HighWaterBytes, c.BoundBytes }, roundedUp}
	inBytesOfConn = gauge{func(c *runrecord.Checkpoint) (_, _ *int64) { return c.ConnHighWaterBytes, c.ConnBoundBytes }, roundedUp}
)

func roundedUp(bytes int64) string {
	const kib = 1 << 10
	return quantity.FormatSize((bytes + kib - 1) / kib * kib)
}

func queue(checkpoint int, g gauge) counter {
	return func(trials []*runrecord.Record, level int64) string {
		var most, limit int64
		for _, r := range trials {
			i := slices.IndexFunc(r.Checkpoints, func(c runrecord.Checkpoint) bool { return c.Number == checkpoint })
			if i < 0 {
				return ""
			}
			c := &r.Checkpoints[i]
			highWater, bound := g.read(c)
			if highWater == nil || bound == nil || *highWater >= min(*bound, level) || c.Shed() > 0 || optional.OrZero(c.BlockedNs) > 0 {
				return ""
			}
			most, limit = max(most, *highWater), *bound
		}
		return fmt.Sprintf("used at most %s of %s", g.text(most), g.text(limit))
	}
}

// window needs a trial with --diagnose that has seen both ends of its connections. It says nothing of a smaller window.
func window(key string, blocked func(*runrecord.Held) int64) counter {
	return func(trials []*runrecord.Record, level int64) string {
		var packets int64
		for _, r := range trials {
			size, known := r.Config.Transport[key].Value.(float64)
			unseen := func(c runrecord.Conn) bool { return c.Held == nil || c.Peer == nil || c.WorstOf > 1 }
			if !known || float64(level) < size || slices.ContainsFunc(r.Conns, unseen) {
				continue
			}
			for _, c := range r.Conns {
				if packets += c.PacketsSent; blocked(c.Held) > 0 {
					return ""
				}
			}
		}
		return phrase.Either(packets > 0, fmt.Sprintf("blocked none of %d packets", packets), "")
	}
}
