package natsserver

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"time"

	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
)

// Sources returns the page /varz of each monitoring port. first has our login, the subjects of the load, and
// the authorities that verify the ports.
func Sources(t *driver.Trial, first *driver.Server, admins []*url.URL) (all []driver.Source) {
	subjects := phrase.Each(first.Streams, func(stream string) string { return FilterOf(t, stream) })
	for _, admin := range admins {
		all = append(all, &source{
			admin: admin, page: driver.NewAdminPage(varzURL(admin), "application/json", first.AdminTLS),
			readers: slowReaders{admin: admin, trust: first.AdminTLS, load: &load{trial: t, server: first, subjects: subjects}},
		})
	}
	return all
}

// source implements driver.Source for one node.
type source struct {
	admin   *url.URL
	page    *driver.AdminPage
	asked   int
	readers slowReaders
}

func (*source) Name() string      { return "/varz" }
func (s *source) Admin() *url.URL { return s.admin }
func (s *source) Close()          { s.page.Close() }

func (s *source) Ping(ctx context.Context) (time.Duration, error) { return s.page.Ping(ctx) }

// Ask opens a new connection for every second question, so that a balancer with several nodes behind it shows.
func (s *source) Ask(ctx context.Context) (driver.SelfReport, error) {
	content, err := s.page.Fetch(ctx)
	if s.asked++; s.asked%2 == 0 {
		s.page.Close()
	}
	if err != nil {
		return driver.SelfReport{}, err
	}
	report, err := parseUsage(content)
	if err == nil {
		s.readers.addTo(ctx, &report, content)
	}
	return report, err
}

// parseUsage reads /varz, which has no counter of CPU time. Its gauge is renewed once a second, and covers the second before that.
func parseUsage(content []byte) (driver.SelfReport, error) {
	var page struct {
		ID       string    `json:"server_id"` // new at each start
		Now      time.Time `json:"now"`
		Percent  *float64  `json:"cpu"`
		Resident int64     `json:"mem"`
		Cores    int       `json:"cores"`
		Threads  int       `json:"gomaxprocs"`
	}
	if json.Unmarshal(content, &page) != nil || page.ID == "" {
		return driver.SelfReport{}, fmt.Errorf("%w: the page is not that of a nats-server", driver.ErrUnknown)
	}
	if page.Resident <= 0 { // it then has 0 for its load too
		return driver.SelfReport{}, fmt.Errorf("%w: it cannot read its own CPU time and memory", driver.ErrUnknown)
	}
	report := driver.SelfReport{Process: page.ID, At: page.Now, Resident: page.Resident, CPUs: max(0, page.Cores), Bytes: len(content)}
	if 0 < page.Threads && page.Threads < report.CPUs {
		report.CPUs = page.Threads
	}
	if page.Percent != nil && *page.Percent >= 0 {
		report.Load = new(*page.Percent / 100)
	}
	return report, nil
}
