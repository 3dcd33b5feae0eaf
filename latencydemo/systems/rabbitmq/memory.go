package rabbitmq

import "felix/latencydemo/driver"

// Retention implements driver.Retainer. A classic queue forgets a message once it is acknowledged. Quorum queues keep theirs in a
// table until the write-ahead log is full, unless a snapshot comes first.
func (rabbitMQ) Retention(t *driver.Trial) driver.Retention {
	const (
		metadataBytes = 720
		copies        = 2         // room for the garbage collector
		walBytes      = 512 << 20 // the default of raft.wal_max_size_bytes
	)
	size := t.Case.MessageBytes()
	r := driver.Retention{UnreadBytes: float64(copies * (size + metadataBytes)), Garbage: true}
	if t.Set[queueType] == "quorum" {
		queues := max(1, t.Case.Fanout)
		r.Kept, r.MostBytes = int64(walBytes/size/queues), r.UnreadBytes*float64(queues)
	}
	return r
}
