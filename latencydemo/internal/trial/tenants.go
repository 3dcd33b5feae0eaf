package trial

import (
	"felix/internal/runrecord"
	"felix/latencydemo/internal/measure"
)

// tenantRecords returns the figures of each tenant. In a case with tenants, each has publishers and streams of its own.
func (t *trial) tenantRecords(senders []measure.SenderResult, ledger measure.Ledger) []runrecord.Tenant {
	var out []runrecord.Tenant
	c := t.Case
	for i, tenant := range c.Tenants {
		var sent []measure.SenderResult
		for _, s := range senders {
			if int(s.Publisher)/c.Publishers == i { // c.Publishers is the number for one tenant
				sent = append(sent, s)
			}
		}
		var got []measure.ReceiverResult
		var accounts []measure.SubscriberAccount
		for _, a := range ledger.Subscribers {
			if c.TenantOfStream(a.Stream) == i {
				got = append(got, a.Result)
				accounts = append(accounts, a)
			}
		}
		m, err := measure.Merge(sent, got)
		if err != nil {
			t.invalidate("tenant %s: %v", tenant.Name, err)
			continue
		}
		sum, latency := measure.LedgerOf(accounts), m.EndToEnd.Summary()
		r := runrecord.Tenant{
			Name: tenant.Name, RateMsgsPerSec: tenant.Rate, Offered: int64(m.Offered), Published: int64(m.Published),
			Expected: sum.Expected, Delivered: sum.Delivered, Lost: sum.Lost, Dropped: sum.Dropped, Unaccounted: sum.Unaccounted,
			P50Ns: latency.P50Ns, P99Ns: latency.P99Ns,
		}
		if m.Delivered >= minRateDeliveries { // fewer make no reliable rate
			t.correctPublished(&m.Rates, r.Published)
			r.PublishedMsgsPerSec, r.DeliveredMsgsPerSec = m.Rates.PublishedMsgsPerSec, m.Rates.DeliveredMsgsPerSec
			r.DeliveredBytesPerSec = m.Rates.DeliveredBytesPerSec
		}
		out = append(out, r)
	}
	return out
}
