package felix

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"felix/broker/service"
	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
)

// Sources makes t a sut.Teller. The kernel shows a broker that the bench has started.
func (t Target) Sources(*role.Access) (own, pages []driver.Source) {
	if t.External == nil || t.External.Admin == nil {
		return nil, nil
	}
	address := statsURL(t.External.Admin)
	address.RawQuery = "process" // an older broker ignores that, and sends the whole page
	return []driver.Source{&statsSource{t.External.Admin, driver.NewAdminPage(address, "application/json", t.Login.AdminTLS()).OrSystemRoots()}}, nil
}

// statsSource asks a broker about its process.
type statsSource struct {
	admin *url.URL
	page  *driver.AdminPage
}

func (s *statsSource) Name() string    { return "/stats" }
func (s *statsSource) Admin() *url.URL { return s.admin }
func (s *statsSource) Close()          { s.page.Close() }

func (s *statsSource) Ping(ctx context.Context) (time.Duration, error) { return s.page.Ping(ctx) }

func (s *statsSource) Ask(ctx context.Context) (driver.SelfReport, error) {
	content, err := s.page.Fetch(ctx)
	if err != nil {
		return driver.SelfReport{}, err
	}
	var page service.Document
	if err := json.Unmarshal(content, &page); err != nil {
		return driver.SelfReport{}, fmt.Errorf("%w: it is not the page of a broker", driver.ErrUnknown)
	}
	p := &page.Process
	r := driver.SelfReport{
		Process: page.Machine + "/" + strconv.Itoa(p.Pid), At: page.At, CPUs: max(optional.OrZero(page.Threads).Limit, p.GOMAXPROCS),
		Resident: optional.OrZero(p.RSSBytes), Collector: new(time.Duration(p.GCPauseNs)), Bytes: len(content),
	}
	if p.UserNs != nil {
		r.CPU = new(time.Duration(*p.UserNs + optional.OrZero(p.SystemNs)))
	}
	return r, nil
}
