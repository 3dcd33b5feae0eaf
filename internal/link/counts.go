package link

// Counts holds the counters for one direction of a link. They always satisfy
//
//	Received + Duplicated == Forwarded + Dropped() + Held
type Counts struct {
	Received  uint64 `json:"received"`  // datagrams received
	Forwarded uint64 `json:"forwarded"` // datagrams sent on, including duplicates
	Bytes     uint64 `json:"bytes"`     // UDP payload bytes sent on

	Lost      uint64 `json:"lost"`       // dropped by Path.Loss
	TooLarge  uint64 `json:"too_large"`  // dropped by Path.MaxDatagram
	QueueFull uint64 `json:"queue_full"` // dropped by Path.Queue, or because the link held 256 MiB
	Cut       uint64 `json:"cut"`        // dropped during an outage; see Link.Cut
	Unsent    uint64 `json:"unsent"`     // the send failed, or no socket could be opened for a new client

	Duplicated uint64 `json:"duplicated"` // copies made
	Reordered  uint64 `json:"reordered"`  // datagrams overtaken by a later datagram

	Held         uint64 `json:"held"`            // datagrams currently in flight
	MaxQueue     int64  `json:"max_queue_bytes"` // peak number of bytes waiting behind Path.Rate
	DelayNanos   int64  `json:"delay_ns"`        // total time from receiving to sending
	LateNanos    int64  `json:"late_ns"`         // total time by which datagrams were sent behind schedule
	MaxLateNanos int64  `json:"max_late_ns"`     // maximum lateness of one datagram
}

// Dropped returns the number of datagrams that were received but will never be forwarded.
func (c Counts) Dropped() uint64 { return c.Lost + c.TooLarge + c.QueueFull + c.Cut + c.Unsent }
