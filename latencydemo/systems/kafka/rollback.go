package kafka

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"felix/latencydemo/driver"
)

// rollbackWatch reports the records that a log has lost after their delivery. The library notices that, and goes back. But if the
// broker cannot tell it where the log was cut, it goes back to the start. So the loss begins with the first record that is new.
type rollbackWatch struct {
	server     *driver.Server
	partitions map[int32]*partitionEnd
}

type partitionEnd struct {
	newest time.Time // of the records so far
	lostTo int64     // the offset up to which records may be gone; 0 if none are
}

// take follows what a fetch has brought for one partition of a topic.
func (w *rollbackWatch) take(topic string, p *kgo.FetchPartition) {
	end := w.partitions[p.Partition]
	if end == nil {
		end = &partitionEnd{}
		w.partitions[p.Partition] = end
	}
	if loss, ok := errors.AsType[*kgo.ErrDataLoss](p.Err); ok {
		end.lostTo = loss.ConsumedTo
	}
	for _, r := range p.Records {
		if !r.Timestamp.After(end.newest) {
			continue
		}
		if r.Offset < end.lostTo && !end.newest.IsZero() {
			w.server.NoteRollback(driver.Rollback{Log: fmt.Sprintf("partition %d of %s", p.Partition, topic), From: r.Offset, To: end.lostTo})
		}
		end.newest, end.lostTo = r.Timestamp, 0
	}
}
