package natsserver

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"time"

	"felix/internal/small/phrase"
	"felix/internal/small/secret"
	"felix/latencydemo/driver"
)

// pauseLength is how long the server makes a publisher wait for a subscriber that has 75 % of max_pending, unless that catches up.
const pauseLength = 2 * time.Millisecond

// slowReaders follows the subscribers for which a node pauses publishers. /varz counts all pauses, whoever publishes and reads. Only if
// that count rises is /connz asked, which counts them by subscriber.
type slowReaders struct {
	connz *url.URL
	trust *tls.Config
	load  []string // its subjects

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
	total, counted int64 // its pauses since it connected, and those that have come since the first answer
}

// connection is an entry of /connz.
type connection struct {
	ID       uint64   `json:"cid"`
	Name     string   `json:"name"`
	Pauses   int64    `json:"stalls"`
	Subjects []string `json:"subscriptions_list"`
}

// addTo sets the report's Paused and SlowReader, given the page /varz from which it comes.
func (w *slowReaders) addTo(ctx context.Context, report *driver.SelfReport, varz []byte) {
	const fewest = "limit=16"
	var now slowCounts
	if json.Unmarshal(varz, &now) != nil || now.Pauses == nil {
		return
	}
	if report.Process != w.process {
		*w = slowReaders{connz: w.connz, trust: w.trust, load: w.load, process: report.Process, counts: now, readers: map[uint64]*slowReader{}}
	}
	if added := *now.Pauses - *w.counts.Pauses; added > 0 {
		page := func(query string) []connection { return w.ask(ctx, query, &report.Bytes) }
		listed := page("sort=pending&" + fewest)
		if now.CutOff > w.counts.CutOff {
			listed = append(listed, page("state=closed&sort=stop&"+fewest)...)
		}
		w.attribute(added, listed, page)
	}
	w.counts, report.Paused = now, new(time.Duration(w.pauses)*pauseLength)
	if w.worst != nil {
		report.SlowReader = w.worst.name
	}
}

// attribute finds those among the added pauses that were for another program's subscriber of the load.
func (w *slowReaders) attribute(added int64, listed []connection, page func(query string) []connection) {
	steps, sum := map[*slowReader]int64{}, int64(0)
	for _, c := range listed {
		if c.Pauses <= 0 {
			continue
		}
		r := w.readers[c.ID]
		if r == nil {
			r = &slowReader{name: c.describe()}
			r.readsLoad = c.Name != clientName && slices.ContainsFunc(page(fmt.Sprintf("state=all&subs=1&cid=%d", c.ID)), w.readsLoad)
			w.readers[c.ID] = r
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

func (w *slowReaders) readsLoad(c connection) bool {
	return slices.ContainsFunc(c.Subjects, func(theirs string) bool {
		return slices.ContainsFunc(w.load, func(ours string) bool { return Overlap(ours, theirs) != "" })
	})
}

// ask returns the connections that a query lists, and adds the size of the answer to bytes. It returns none if the page fails, as
// behind a proxy that passes on only /varz.
func (w *slowReaders) ask(ctx context.Context, query string, bytes *int) []connection {
	address := *w.connz
	if address.RawQuery != "" { // the user's may hold a token
		query += "&" + address.RawQuery
	}
	address.RawQuery = query
	page := driver.NewAdminPage(&address, "application/json", w.trust)
	defer page.Close()
	var list struct {
		Process     string       `json:"server_id"`
		Connections []connection `json:"connections"`
	}
	content, err := page.Fetch(ctx)
	if *bytes += len(content); err != nil || json.Unmarshal(content, &list) != nil || list.Process != w.process {
		return nil
	}
	return list.Connections
}

// describe names c for the record. Its name is any text that its program has chosen.
func (c connection) describe() string {
	const longest = 40
	if c.Name == "" {
		return fmt.Sprintf("the client with cid %d", c.ID)
	}
	return fmt.Sprintf("the client %q (cid %d)", phrase.Cut(secret.Options(secret.Hide(c.Name)), longest), c.ID)
}
