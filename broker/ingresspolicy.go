package broker

// An enqueuePolicy says what happens to a publish that finds no room, whatever the reason.
type enqueuePolicy uint8

const (
	enqueueDrop         enqueuePolicy = iota // the publish is dropped
	enqueueFail                              // the client gets an error at once
	enqueueWait                              // the publish waits; after Config.PublishQueueWait the client gets an error
	enqueueBackpressure                      // the publish waits for as long as its connection lives
)

var enqueueNames = [...]string{
	enqueueDrop:         "drop",
	enqueueFail:         "fail",
	enqueueWait:         "wait",
	enqueueBackpressure: "backpressure",
}

// enqueuePolicy returns the policy for a publish. acked is true if the client asked for a reply.
func (c *Config) enqueuePolicy(acked bool) enqueuePolicy {
	switch {
	case c.PubIngressWait:
		return enqueueBackpressure
	case !acked: // there is no reply that could carry an error
		return enqueueDrop
	case c.AckOnCommit:
		return enqueueWait
	}
	return enqueueFail
}

// enqueuePolicyText names the policies in effect: one name, or two as UNACKED/ACKED if they differ.
func (c *Config) enqueuePolicyText() string {
	if c.PubIngressWait {
		return enqueueNames[enqueueBackpressure]
	}
	return enqueueNames[c.enqueuePolicy(false)] + "/" + enqueueNames[c.enqueuePolicy(true)]
}

// A reason names the limit that had no room for a publish.
type reason uint8

const (
	reasonNone      reason = iota // all limits had room
	reasonConnBytes               // the budget of the connection
	reasonBytes                   // the budget of the tenant
	reasonItems                   // the number of queued publishes
	numReasons
)

// message returns the error message for the client if its publish is refused for this reason.
func (r reason) message() string {
	if r == reasonItems {
		return "overloaded: publish_queue_full"
	}
	return "overloaded: publish_bytes_full"
}
