package runsize

import "felix/internal/plan/workload"

// Demand is the most that a trial asks of its server at once. The limits of a server that the bench starts follow from it.
type Demand struct {
	Conns                int // of all clients, with the crowd and those with which the bench asks the server
	SubscriptionsPerConn int
	// ReadersPerStream counts the subscriptions of one stream. The members of a group share one.
	ReadersPerStream int
	Files            int // sockets, and a file for each queue and partition
}

// DemandOf returns upper bounds for a resolved case. They hold for any duration, because one server may serve several trials.
func DemandOf(c *workload.Case) Demand {
	const own = 16 // clients that check, inspect and clean up
	d := Demand{Conns: (c.PubConns + c.SubConns) * c.TenantCount(), ReadersPerStream: c.Fanout}
	if conns := c.SubConns * c.TenantCount(); conns > 0 {
		d.SubscriptionsPerConn = (c.Subscribers() + conns - 1) / conns
	}
	if workload.Has(c, workload.PublishingSubscribers) { // even a protocol with replies may need the second stream on some servers
		back := c.WayBack()
		d.Conns += back.PubConns + back.SubConns
	}
	if workload.Has(c, workload.PlannedOutage) { // a client may be back before the server has noticed that it was gone
		d.Conns, d.ReadersPerStream = 2*d.Conns, 2*d.ReadersPerStream
	}
	d.Conns += workload.MostCrowdConns(c) + own
	d.ReadersPerStream += own
	d.Files = d.Conns + c.Groups() + (c.AllStreams()+c.ReplyStreams())*c.PartitionCount()
	return d
}
