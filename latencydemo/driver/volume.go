package driver

// Sizer is an optional interface for a Driver whose server stores messages. If the benchmark starts that server, it refuses a run
// for which the machine has too little memory or disk space.
type Sizer interface {
	// Volume is called again with the Facts in t.Set.
	Volume(t *Trial, messages Stored) Volume
}

// Stored counts the messages that a run is sure to bring, over all its streams.
type Stored struct {
	Published float64
	Unread    float64 // at one time, in a backlog or behind a slow subscriber
}

// Volume is the least that a server holds at its fullest. The limits of its store bound that.
type Volume struct {
	MemoryBytes float64
	DiskBytes   float64 // in Listen.Dir
	Limit       string  // a setting that bounds the store, as "max_bytes=1GiB"; may be ""
}
