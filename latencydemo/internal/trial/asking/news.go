package asking

import (
	"slices"

	"felix/internal/judge/causes"
	"felix/internal/machine/serverstats"
	"felix/internal/small/thin"
)

// TakeNews returns an account for each node, with only the steps, events and questions since the previous call, and without its
// Failure. Any one goroutine may call it, at any time after Start.
func (a *Asker) TakeNews() (accounts []Account) {
	for _, q := range a.nodes {
		accounts = append(accounts, q.takeNews())
	}
	return accounts
}

func (q *questioner) takeNews() Account {
	q.mu.Lock()
	defer q.mu.Unlock()
	news := q.ledger.Account
	news.Steps = endingAfter(news.Steps, &q.told.steps, func(s serverstats.Sample) int64 { return s.End })
	news.Events = endingAfter(news.Events, &q.told.events, func(e causes.Event) int64 { return e.Within.To })
	news.Costly = endingAfter(news.Costly, &q.told.costly, func(s Span) int64 { return s.To })
	news.Others, news.Failure = nil, nil
	return news
}

// endingAfter returns a copy of the last items, as far as they end after told, which it then moves on.
func endingAfter[T any](items []T, told *int64, end func(T) int64) []T {
	first := len(items)
	for first > 0 && end(items[first-1]) > *told {
		first--
	}
	if first < len(items) {
		*told = end(items[len(items)-1])
	}
	return slices.Clone(items[first:])
}

// Add continues the accounts with the result of TakeNews. An outline has neither events nor questions.
func (h *Heard) Add(news []Account, detail thin.Detail) {
	for i, a := range news {
		if i == len(h.Accounts) {
			h.Accounts = append(h.Accounts, Account{})
		}
		before := &h.Accounts[i]
		before.Steps.Add(detail, a.Steps...)
		if detail == thin.Full {
			before.Events, before.Costly = append(before.Events, a.Events...), append(before.Costly, a.Costly...)
		}
		a.Steps, a.Events, a.Costly = before.Steps, before.Events, before.Costly
		*before = a
	}
}

// Forget drops what has ended before at.
func (h *Heard) Forget(at int64) {
	for i := range h.Accounts {
		a := &h.Accounts[i]
		a.Steps = a.Steps.After(at)
		a.Events = slices.DeleteFunc(a.Events, func(e causes.Event) bool { return e.Within.To < at })
		a.Costly = slices.DeleteFunc(a.Costly, func(s Span) bool { return s.To < at })
	}
}
