package broker

import (
	"sync"
	"sync/atomic"
	"time"
)

// This file reports the drops of a stream. They happen when the broker has no time to spare, so the
// goroutine that drops only counts, and a timer does the rest.

// A dropCause is the limit that has made the broker drop a message.
type dropCause uint8

const (
	dropConnBytes dropCause = iota
	dropInflightBytes
	dropPublishQueue
	dropQueueCapacity
	dropQueueBytes
	dropTotalBytes
	dropOutbox
	numDropCauses
)

var dropCauses = [numDropCauses]struct {
	checkpoint int
	setting    string
}{
	dropConnBytes:     {3, "pub_conn_inflight_bytes"},
	dropInflightBytes: {3, "pub_inflight_bytes"},
	dropPublishQueue:  {4, "pub_queue_depth"},
	dropQueueCapacity: {5, "subscriber_queue_capacity"},
	dropQueueBytes:    {5, "subscriber_queue_max_bytes"},
	dropTotalBytes:    {5, "subscriber_queue_max_bytes_total"},
	dropOutbox:        {6, "subscriber_lane_queue_depth"},
}

var ingressDropCauses = [numReasons]dropCause{
	reasonConnBytes: dropConnBytes,
	reasonBytes:     dropInflightBytes,
	reasonItems:     dropPublishQueue,
}

// A dropLog sums up the drops of one stream and cause between two lines of the log.
type dropLog struct {
	unlogged   atomic.Uint64 // messages
	quietUntil atomic.Int64  // nanoseconds since the broker started
	writing    sync.Mutex    // lets Close wait for a line that is being written
}

// logDrop logs the first drop of a cause at once, and the sum of later ones every periodDuration.
func (s *stream) logDrop(cause dropCause, msgs uint64) {
	l := &s.dropLogs[cause]
	if first := l.unlogged.Add(msgs) == msgs; first {
		delay := time.Duration(l.quietUntil.Load()) - time.Since(s.broker.startedAt)
		time.AfterFunc(delay, func() { s.flushDropLog(cause) })
	}
}

func (s *stream) flushDropLog(cause dropCause) {
	l := &s.dropLogs[cause]
	l.writing.Lock()
	defer l.writing.Unlock()
	l.quietUntil.Store(int64(time.Since(s.broker.startedAt) + periodDuration))
	if msgs := l.unlogged.Swap(0); msgs > 0 {
		c := dropCauses[cause]
		s.broker.warn("messages dropped", "count", msgs, "stream", s.scope.String(), "checkpoint", c.checkpoint, "setting", c.setting)
	}
}

// flushDropLogs logs the drops that still wait for their line.
func (b *Broker) flushDropLogs() {
	for _, s := range b.streamList {
		for cause := range numDropCauses {
			s.flushDropLog(cause)
		}
	}
}

// ingressNoticeDelay is how long drops at the ingress collect before the subscribers are told. Telling
// them of each would cost as much as the fan-out for which there was no room.
const ingressNoticeDelay = 10 * time.Millisecond

// reportIngressDrop tells the log and the subscribers of a publish that was dropped at checkpoint 3 or 4.
func (s *stream) reportIngressDrop(why reason, msgs uint64) {
	s.logDrop(ingressDropCauses[why], msgs)
	s.lostAtIngress.Add(msgs)
	if s.noticePlanned.Swap(true) {
		return
	}
	time.AfterFunc(ingressNoticeDelay, func() {
		s.noticePlanned.Store(false)
		for _, sub := range s.subscriptions() {
			sub.reportIngressLoss()
		}
	})
}
