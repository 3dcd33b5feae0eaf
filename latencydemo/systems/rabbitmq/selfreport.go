package rabbitmq

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"time"

	"felix/latencydemo/driver"
)

// RabbitMQ tells its memory, but not its CPU time. The management API has none. The page for Prometheus has Erlang's "runtime", which
// leaves out the time in the kernel, and so would make the server look cheaper than it is.

// Sources implements driver.SelfReporter. The management API of any node tells of all, so there is a source for each node that the
// user has named in either way.
func (rabbitMQ) Sources(_ *driver.Trial, nodes []*driver.Server, admins []*url.URL) (all []driver.Source) {
	if len(admins) == 0 {
		return nil
	}
	named := max(len(nodes), len(admins))
	for i := range named {
		s := *nodes[0]
		s.Admin = admins[min(i, len(admins)-1)]
		address := managementOf(&s).base.JoinPath("api", "nodes")
		address.RawQuery = "columns=name,running,os_pid,uptime,processors,mem_used,mem_calculation_strategy"
		all = append(all, &source{admin: s.Admin, page: driver.NewAdminPage(address, "application/json", s.AdminTLS), index: i, named: named})
	}
	return all
}

// source implements driver.Source for the node that has the given index in the order of their names.
type source struct {
	admin        *url.URL
	page         *driver.AdminPage
	index, named int

	uptime   int64     // in the latest answer
	seenAt   time.Time // when an answer first had it
	renewed  bool      // since the first answer, whose statistics may be of any age
	restarts int
}

// nodeUsage is a part of the statistics of a node, which it renews every collect_statistics_interval.
type nodeUsage struct {
	Name       string `json:"name"`
	Running    bool   `json:"running"`
	Pid        string `json:"os_pid"`
	Uptime     figure `json:"uptime"` // in ms
	Processors figure `json:"processors"`
	Memory     figure `json:"mem_used"`
	Strategy   string `json:"mem_calculation_strategy"`
}

func (*source) Name() string      { return "/api/nodes" }
func (s *source) Admin() *url.URL { return s.admin }
func (s *source) Close()          { s.page.Close() }

func (s *source) Ping(ctx context.Context) (time.Duration, error) { return s.page.Ping(ctx) }

func (s *source) Ask(ctx context.Context) (driver.SelfReport, error) {
	content, err := s.page.Fetch(ctx)
	if err != nil {
		return driver.SelfReport{}, err
	}
	return s.read(content, time.Now())
}

func (s *source) read(content []byte, now time.Time) (driver.SelfReport, error) {
	var nodes []nodeUsage
	switch err := json.Unmarshal(content, &nodes); {
	case err != nil || len(nodes) == 0:
		return driver.SelfReport{}, fmt.Errorf("%w: the page lists no nodes", driver.ErrUnknown)
	case len(nodes) > s.named:
		return driver.SelfReport{}, fmt.Errorf("%w: name each of its %d nodes in --broker or --broker-admin", driver.ErrUnknown, len(nodes))
	}
	slices.SortFunc(nodes, func(a, b nodeUsage) int { return cmp.Compare(a.Name, b.Name) })
	node := nodes[min(s.index, len(nodes)-1)]
	uptime, told := node.Uptime.Get()
	if !node.Running || !told {
		return driver.SelfReport{}, errNoStatistics
	}
	if first := s.seenAt.IsZero(); first || uptime != s.uptime {
		if uptime < s.uptime { // in a container, the process has the same id again
			s.restarts++
		}
		s.uptime, s.seenAt, s.renewed = uptime, now, !first
	}
	cpus, _ := node.Processors.Get()
	report := driver.SelfReport{
		Process: fmt.Sprint(node.Name, " ", node.Pid, " ", s.restarts), Age: max(time.Nanosecond, now.Sub(s.seenAt)),
		CPUs: int(max(0, cpus)), Bytes: len(content),
	}
	if bytes, _ := node.Memory.Get(); s.renewed && node.Strategy == "rss" { // the other strategies count only what Erlang has allocated
		report.Resident = max(0, bytes)
	}
	return report, nil
}
