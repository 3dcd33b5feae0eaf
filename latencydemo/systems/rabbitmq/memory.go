package rabbitmq

import (
	amqp "github.com/rabbitmq/amqp091-go"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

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

// Volume implements driver.Sizer. What nobody has read goes to the disk, where several queues may share one copy.
func (rabbitMQ) Volume(t *driver.Trial, messages driver.Stored) driver.Volume {
	o, _ := parseOptions(t)                           // Promise has checked the settings
	if o.arguments.limitAge() || t.Case.Setup != "" { // which may set a policy
		return driver.Volume{}
	}
	if workload.Has(&t.Case, workload.NoDeliveries) {
		messages.Unread = messages.Published
	}
	size := float64(t.Case.MessageBytes())
	ofQueue := min(float64(o.arguments.limit(amqp.QueueMaxLenArg))*size, float64(o.arguments.limit(amqp.QueueMaxLenBytesArg)))
	bytes := min(messages.Unread*size, ofQueue*float64(t.Case.AllStreams()))
	return clients.InFiles(t, bytes, queueArguments+"="+amqp.QueueMaxLenBytesArg+"=1000000000")
}
