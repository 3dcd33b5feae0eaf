package trial

import (
	"felix/internal/runrecord"
	"felix/latencydemo/internal/measure"
)

// tenantRecords returns the figures of each tenant. In a case with tenants, each has publishers and streams of its own. The
// ledger says what became of the messages, for the same subscribers as receivers and in the same order.
func (t *trial) tenantRecords(
	senders []measure.SenderResult, receivers []measure.ReceiverResult, ledger measure.Ledger,
) []runrecord.Tenant {
	var out []runrecord.Tenant
	c := t.Case
	for i, tenant := range c.Tenants {
		r := runrecord.Tenant{Name: tenant.Name, RateMsgsPerSec: tenant.Rate}
		var sent []measure.SenderResult
		for _, s := range senders {
			if int(s.Publisher)/c.Publishers == i { // c.Publishers is the number for one tenant
				sent = append(sent, s)
			}
		}
		var got []measure.ReceiverResult
		r.Dropped = runrecord.Dropped{Ingress: new(int64), Subscriber: new(int64), Writer: new(int64), Client: new(int64)}
		for j, a := range ledger.Subscribers {
			if c.TenantOfStream(int(a.Stream)) != i {
				continue
			}
			got = append(got, receivers[j])
			r.Expected += int64(a.Expected)
			r.Delivered += int64(a.Delivered)
			r.Lost += a.Lost
			r.Unaccounted += a.Unaccounted
			r.Dropped.Ingress = plus(r.Dropped.Ingress, a.Dropped.Ingress)
			r.Dropped.Subscriber = plus(r.Dropped.Subscriber, a.Dropped.Subscriber)
			r.Dropped.Writer = plus(r.Dropped.Writer, a.Dropped.Writer)
			r.Dropped.Client = plus(r.Dropped.Client, a.Dropped.Client)
		}
		m, err := measure.Merge(sent, got)
		if err != nil {
			t.invalidate("tenant %s: %v", tenant.Name, err)
			continue
		}
		r.Offered, r.Published = int64(m.Offered), int64(m.Published)
		if m.Delivered >= minRateDeliveries { // fewer make no reliable rate
			rates := runrecord.Rates{
				PublishedMsgsPerSec: m.Rates.PublishedMsgsPerSec, PublishedBytesPerSec: m.Rates.PublishedBytesPerSec,
			}
			t.correctPublished(&rates, int64(m.Published))
			r.PublishedMsgsPerSec, r.DeliveredMsgsPerSec = rates.PublishedMsgsPerSec, m.Rates.DeliveredMsgsPerSec
			r.DeliveredBytesPerSec = m.Rates.DeliveredBytesPerSec
		}
		if m.EndToEnd != nil && m.EndToEnd.N() > 0 {
			latency := m.EndToEnd.Summary()
			r.P50Ns, r.P99Ns = latency.P50Ns, latency.P99Ns
		}
		out = append(out, r)
	}
	return out
}

// plus returns sum + n, or nil if one of them is unknown.
func plus(sum *int64, n *uint64) *int64 {
	if sum == nil || n == nil {
		return nil
	}
	return new(*sum + int64(*n))
}
