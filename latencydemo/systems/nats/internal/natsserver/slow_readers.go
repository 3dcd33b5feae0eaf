package natsserver

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"felix/internal/small/phrase"
	"felix/internal/small/secret"
	"felix/latencydemo/driver"
)

// pauseLength is how long the server makes a publisher wait for a subscriber that has 75 % of max_pending, unless that catches up.
const pauseLength = 2 * time.Millisecond

// slowReaders follows the subscribers for which a node pauses publishers. /varz counts all pauses, whoever publishes and reads. Only if
// that count rises is /connz asked, which counts them by subscriber, still for any publisher.
type slowReaders struct {
	admin *url.URL
	trust *tls.Config
	load  *load

	process string
	counts  slowCounts // of the previous answer
	readers map[uint64]*slowReader
	pauses  int64 // for those that read the load
	worst   *slowReader
}

// slowCounts is a part of /varz. nats-server 2.11 does not count the pauses.
type slowCounts struct {
	Pauses *int64 `json:"stalled_clients"`
	CutOff int64  `json:"slow_consumers"`
}

type slowReader struct {
	name           string
	readsLoad      bool
	checked        bool  // readsLoad is known
	total, counted int64 // its pauses since it connected, and those that have come since the first answer
}

// connection is an entry of /connz.
type connection struct {
	ID       uint64   `json:"cid"`
	Name     string   `json:"name"`
	Pauses   int64    `json:"stalls"`
	Subjects []string `json:"subscriptions_list"`
	Account  string   `json:"account"` // "" for the default one
}

// addTo sets the report's Paused and SlowReader, given the page /varz from which it comes.
func (w *slowReaders) addTo(ctx context.Context, report *driver.SelfReport, varz []byte) {
	const fewest = "limit=16"
	var now slowCounts
	if json.Unmarshal(varz, &now) != nil || now.Pauses == nil {
		return
	}
	if report.Process != w.process {
		*w = slowReaders{admin: w.admin, trust: w.trust, load: w.load, process: report.Process, counts: now, readers: map[uint64]*slowReader{}}
	}
	if added := *now.Pauses - *w.counts.Pauses; added > 0 {
		listed := w.connections(ctx, "sort=pending&"+fewest, &report.Bytes)
		if now.CutOff > w.counts.CutOff {
			listed = append(listed, w.connections(ctx, "state=closed&sort=stop&"+fewest, &report.Bytes)...)
		}
		w.attribute(ctx, added, listed, &report.Bytes)
	}
	w.counts, report.Paused = now, new(time.Duration(w.pauses)*pauseLength)
	if w.worst != nil {
		report.SlowReader = w.worst.name
	}
}

// attribute finds those among the added pauses that were for another program's subscriber of the load.
func (w *slowReaders) attribute(ctx context.Context, added int64, listed []connection, bytes *int) {
	steps, sum := map[*slowReader]int64{}, int64(0)
	for _, c := range listed {
		if c.Pauses <= 0 {
			continue
		}
		r := w.readers[c.ID]
		if r == nil {
			r = &slowReader{name: c.describe(), checked: c.Name == ClientName}
			w.readers[c.ID] = r
		}
		if !r.checked {
			r.readsLoad, r.checked = w.readsLoad(ctx, c.ID, bytes)
		}
		step := min(max(0, c.Pauses-r.total), added)
		steps[r], sum, r.total = steps[r]+step, sum+step, max(r.total, c.Pauses)
	}
	for r, step := range steps {
		if !r.readsLoad || step == 0 {
			continue
		}
		if sum > added { // the total of a subscriber that is new to us has earlier pauses too
			step = int64(float64(step) * float64(added) / float64(sum))
		}
		w.pauses, r.counted = w.pauses+step, r.counted+step
		if w.worst == nil || r.counted > w.worst.counted {
			w.worst = r
		}
	}
}

// readsLoad reports whether a client can get our messages, and whether the server has told that. Each account has subjects of its
// own, so a client of another one gets only what that imports from ours.
func (w *slowReaders) readsLoad(ctx context.Context, id uint64, bytes *int) (reads, known bool) {
	const defaultAccount = "$G"
	listed := w.connections(ctx, fmt.Sprintf("state=all&subs=1&auth=1&cid=%d", id), bytes)
	ours := w.load.accountName(ctx)
	if len(listed) == 0 || ours == "" {
		return false, false
	}
	c, theirs := listed[0], cmp.Or(listed[0].Account, defaultAccount)
	if theirs == ours {
		return anyOverlap(c.Subjects, w.load.subjects...), true
	}
	var page struct {
		Account struct {
			Imports []accountImport `json:"imports"`
		} `json:"account_detail"`
	}
	known = w.ask(ctx, "accountz", "acc="+url.QueryEscape(theirs), &page, bytes)
	return slices.ContainsFunc(page.Account.Imports, func(i accountImport) bool {
		return i.Type == "stream" && !i.Invalid && i.From == ours && anyOverlap(w.load.subjects, i.Subject) &&
			anyOverlap(c.Subjects, cmp.Or(i.LocalSubject, i.Subject))
	}), known
}

// accountImport is an entry of /accountz.
type accountImport struct {
	Type         string `json:"type"`
	From         string `json:"account"`
	Subject      string `json:"subject"`
	LocalSubject string `json:"local_subject"`
	Invalid      bool   `json:"invalid"`
}

func anyOverlap(some []string, others ...string) bool {
	return slices.ContainsFunc(some, func(a string) bool {
		return slices.ContainsFunc(others, func(b string) bool { return Overlap(a, b) != "" })
	})
}

// connections returns those that a query of /connz lists. It returns none if the page fails, as behind a proxy that passes on only
// /varz.
func (w *slowReaders) connections(ctx context.Context, query string, bytes *int) []connection {
	var list struct {
		Process     string       `json:"server_id"`
		Connections []connection `json:"connections"`
	}
	if !w.ask(ctx, "connz", query, &list, bytes) || list.Process != w.process {
		return nil
	}
	return list.Connections
}

// ask reads a page into answer, adds its size to bytes, and reports whether that has succeeded.
func (w *slowReaders) ask(ctx context.Context, name, query string, answer any, bytes *int) bool {
	address := *pageURL(w.admin, name)
	if address.RawQuery != "" { // the user's may hold a token
		query += "&" + address.RawQuery
	}
	address.RawQuery = query
	page := driver.NewAdminPage(&address, "application/json", w.trust)
	defer page.Close()
	content, err := page.Fetch(ctx)
	*bytes += len(content)
	return err == nil && json.Unmarshal(content, answer) == nil
}

// load says where our messages go, as one Source knows it.
type load struct {
	trial    *driver.Trial
	server   *driver.Server
	subjects []string
	account  string
}

// accountName returns the account of our login, or "" if the server does not tell it now.
func (l *load) accountName(ctx context.Context) string {
	if l.account == "" {
		_ = Ask(ctx, l.trial, l.server, func(ctx context.Context, conn *nats.Conn) error { // the next call tries again
			ctx, cancel := context.WithTimeout(ctx, RequestTimeout(l.server).After)
			defer cancel()
			err := conn.FlushWithContext(ctx) // the name follows the answer to the login
			l.account = conn.RemoteAccount()
			return err
		})
	}
	return l.account
}

// describe names c for the record. Its name is any text that its program has chosen.
func (c connection) describe() string {
	const longest = 40
	if c.Name == "" {
		return fmt.Sprintf("the client with cid %d", c.ID)
	}
	return fmt.Sprintf("the client %q (cid %d)", phrase.Cut(secret.Options(secret.Hide(c.Name)), longest), c.ID)
}
