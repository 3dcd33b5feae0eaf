package trial

import (
	"felix/internal/runrecord"
	"felix/latencydemo/internal/measure"
)

// tenantRecords returns the message counts, rates and latencies per tenant, which show whether one tenant's load affected
// another tenant. Each tenant has its own publishers and streams. ledger holds the expected, delivered and lost messages of
// every subscriber.
func (t *trial) tenantRecords(senders []measure.SenderResult, ledger measure.Ledger) []runrecord.Tenant {
	var out []runrecord.Tenant
	c := t.Case
	for i, tenant := range c.Tenants {
		var tenantSenders []measure.SenderResult
		for _, s := range senders {
			if int(s.Publisher)/c.Publishers == i { // c.Publishers is per tenant
				tenantSenders = append(tenantSenders, s)
			}
		}
		var tenantReceivers []measure.ReceiverResult
		var accounts []measure.SubscriberAccount
		for _, a := range ledger.Subscribers {
			if c.TenantOfStream(a.Stream) == i {
				tenantReceivers = append(tenantReceivers, a.Result)
				accounts = append(accounts, a)
			}
		}
		m, err := measure.Merge(tenantSenders, tenantReceivers)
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
		if m.Delivered >= minRateDeliveries { // fewer deliveries give no reliable rate
			t.correctPublishRate(&m.Rates, r.Published)
			r.PublishedMsgsPerSec, r.DeliveredMsgsPerSec = m.Rates.PublishedMsgsPerSec, m.Rates.DeliveredMsgsPerSec
			r.DeliveredBytesPerSec = m.Rates.DeliveredBytesPerSec
		}
		out = append(out, r)
	}
	return out
}
