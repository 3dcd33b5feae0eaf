package trial

import (
	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/measure"
)

// tenantRecords returns the message counts, rates and latencies per tenant, which show whether one
// tenant's load affected another tenant. Each tenant has its own publishers and streams.
//
// senders and ledger cover the publishers and subscribers of all tenants. A tenant whose results
// cannot be merged gets no record and invalidates the trial.
func (j *judgement) tenantRecords(senders []measure.SenderResult, ledger measure.Ledger) []runrecord.Tenant {
	var records []runrecord.Tenant
	for i, tenant := range j.Case.Tenants {
		record, err := j.tenantRecord(tenant, j.sendersOfTenant(i, senders), j.accountsOfTenant(i, ledger))
		if err != nil {
			j.invalidate("tenant %s: %v", tenant.Name, err)
			continue
		}
		records = append(records, record)
	}
	return records
}

// sendersOfTenant selects the results of one tenant's publishers. Publishers are numbered tenant by
// tenant: with 3 publishers per tenant, tenant 0 has publishers 0 to 2 and tenant 1 has 3 to 5.
func (j *judgement) sendersOfTenant(tenant int, all []measure.SenderResult) []measure.SenderResult {
	publishersPerTenant := j.Case.Publishers
	var senders []measure.SenderResult
	for _, s := range all {
		if int(s.Publisher)/publishersPerTenant == tenant {
			senders = append(senders, s)
		}
	}
	return senders
}

// accountsOfTenant selects the accounts of the subscribers to one tenant's streams. An account holds
// a subscriber's expected, delivered and lost messages.
func (j *judgement) accountsOfTenant(tenant int, ledger measure.Ledger) []measure.SubscriberAccount {
	var accounts []measure.SubscriberAccount
	for _, a := range ledger.Subscribers {
		if j.Case.TenantOfStream(a.Stream) == tenant {
			accounts = append(accounts, a)
		}
	}
	return accounts
}

// tenantRecord merges the results of one tenant's publishers and subscribers. The measured rates
// are nil if there were too few deliveries for a reliable rate.
func (j *judgement) tenantRecord(
	tenant workload.Tenant, senders []measure.SenderResult, accounts []measure.SubscriberAccount,
) (runrecord.Tenant, error) {
	var receivers []measure.ReceiverResult
	for _, a := range accounts {
		receivers = append(receivers, a.Result)
	}
	merged, err := measure.Merge(senders, receivers)
	if err != nil {
		return runrecord.Tenant{}, err
	}
	totals := measure.LedgerOf(accounts)
	latency := merged.EndToEnd.Summary()
	record := runrecord.Tenant{
		Name:           tenant.Name,
		RateMsgsPerSec: tenant.Rate,
		Offered:        int64(merged.Offered),
		Published:      int64(merged.Published),
		Expected:       totals.Expected,
		Delivered:      totals.Delivered,
		Lost:           totals.Lost,
		Dropped:        totals.Dropped,
		Unaccounted:    totals.Unaccounted,
		P50Ns:          latency.P50Ns,
		P99Ns:          latency.P99Ns,
	}
	if merged.Delivered >= minRateDeliveries {
		j.correctPublishRate(&merged.Rates, record.Published)
		record.PublishedMsgsPerSec = merged.Rates.PublishedMsgsPerSec
		record.DeliveredMsgsPerSec = merged.Rates.DeliveredMsgsPerSec
		record.DeliveredBytesPerSec = merged.Rates.DeliveredBytesPerSec
	}
	return record, nil
}
