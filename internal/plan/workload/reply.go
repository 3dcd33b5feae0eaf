package workload

// ReplyRun lets each subscriber answer. A message is then a request, and its way ends when the reply is back at its publisher.
var ReplyRun = &RunKind{
	Name:       "request and reply",
	Joins:      true,
	properties: PublishingSubscribers | EndAtPublishers,
	has:        func(c *Case) bool { return c.Reply },
	excludes: []exclusion{
		{[]string{ProbeWord}, "reply", "cannot be used with %s: the probes echo and echo-relay measure round trips"},
		{[]string{"subjects", "backlog", "fault", "burst", "tenants", "stall"}, "reply", "cannot be used with %s"},
	},
	refuses: map[Use]Refusal{
		UseTracing: {"--trace-every follows a message one way, and --reply measures round trips", "leave --trace-every out"},
		UseAgainst: {"--against cannot be used with --reply: a probe has no responders", WithoutProbeHint + ", and run probe echo-relay by itself"},
		UseCeiling: {Text: "a probe has no responders"},
	},
	resolve: resolveReply,
	check:   checkReply,
}

// resolveReply lets publishers wait for their replies by default. They then need no substitute for an ack.
func resolveReply(c *Case) {
	if c.Load == LoadAuto && c.Rate == 0 {
		c.Load = LoadClosed
	}
	if c.Acks == AcksAuto && c.System.Traits().Acks == AcksEmulated {
		c.Acks = AcksNone
	}
}

func checkReply(c *Case) error {
	switch {
	case c.Fanout == 0:
		return FactorErrorf("reply", "needs subscribers that answer: raise --fanout %d", c.Fanout)
	case c.Slow.HasRate():
		return FactorErrorf("reply", "cannot be used with --slow %s: give the time for each request, as *:5ms", c.Slow)
	case c.Batch > 1:
		return FactorErrorf("reply", "cannot be used with --batch %d: --inflight sends several requests at once", c.Batch)
	case c.Load != LoadClosed && c.Load != LoadOpen:
		return FactorErrorf("reply", "cannot be used with --rate max or --load %s: raise --inflight instead", c.Load)
	}
	return nil
}

// RepliesPerMessage returns how many further messages the subscribers publish for each one of the load.
func RepliesPerMessage(c *Case) int {
	if !c.Reply {
		return 0
	}
	return c.Fanout
}

// ReplyStreams returns how many streams follow those of the load. Each carries the replies to one publisher.
func (c Case) ReplyStreams() int {
	if !c.Reply {
		return 0
	}
	return c.Publishers
}

// WayBack returns the case whose streams are the ReplyStreams of c. The subscribers of c publish in it, and the publishers subscribe.
func (c Case) WayBack() Case {
	back := c
	back.Reply, back.Fanout, back.GroupSize, back.Keys = false, 1, 0, 0
	back.Streams, back.SubConns = c.ReplyStreams(), c.ReplyStreams()
	back.Publishers, back.PubConns = c.Subscribers(), c.SubConns
	return back
}

// ReplyConns returns how many further connections the publishers and the subscribers open for replies.
func (c Case) ReplyConns() (ofPublishers, ofSubscribers int) {
	if !c.Reply || c.System.Traits().Replies {
		return 0, 0
	}
	back := c.WayBack()
	return back.SubConns, back.PubConns
}
