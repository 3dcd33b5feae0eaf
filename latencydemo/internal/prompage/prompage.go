// Package prompage reads what a process tells about itself on a page in Prometheus's text format: the figures that Prometheus's client
// libraries give the same names in every program.
package prompage

import (
	"bytes"
	"context"
	"crypto/tls"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"felix/latencydemo/driver"
)

// SourceName is the name of every Source.
const SourceName = "metrics"

// Source is the page of one node.
type Source struct {
	NativeServer bool // see driver.Facts.Native

	admin        *url.URL
	page         *driver.AdminPage
	asked        int
	isServersOwn bool
}

// New returns the source at a URL, or at its /metrics if it has no path. See driver.NewAdminPage for trust.
func New(admin *url.URL, trust *tls.Config) *Source {
	address := admin
	if strings.Trim(admin.Path, "/") == "" {
		address = admin.JoinPath("metrics")
	}
	return &Source{admin: admin, page: driver.NewAdminPage(address, "text/plain; version=0.0.4", trust)}
}

func (s *Source) Name() string    { return SourceName }
func (s *Source) Admin() *url.URL { return s.admin }
func (s *Source) Close()          { s.page.Close() }

func (s *Source) Ping(ctx context.Context) (time.Duration, error) { return s.page.Ping(ctx) }

// Ask opens a new connection for every second question, so that a balancer with several processes behind it shows.
func (s *Source) Ask(ctx context.Context) (driver.SelfReport, error) {
	content, err := s.page.Fetch(ctx)
	if s.asked++; s.asked%2 == 0 {
		s.page.Close()
	}
	if err != nil {
		return driver.SelfReport{}, err
	}
	r, err := Parse(content)
	if err != nil || s.isServersOwn {
		return r, err
	}
	if s.isServersOwn, err = isServersOwn(content, s.NativeServer); err != nil {
		return driver.SelfReport{}, err
	}
	return r, nil
}

// IsServersOwn reports whether an answer has shown that the server itself serves the page.
func (s *Source) IsServersOwn() bool { return s.isServersOwn }

const (
	cpuSeconds    = "process_cpu_seconds_total"
	residentBytes = "process_resident_memory_bytes"
	startSeconds  = "process_start_time_seconds"
	goPauses      = "go_gc_duration_seconds_sum"
	javaGC        = "jvm_gc_collection_seconds_sum"
	goThreads     = "go_sched_gomaxprocs_threads"
	// The JMX exporter passes this one on, in either spelling, unless its rules leave it out.
	javaCPUs, javaCPUsLower = "java_lang_OperatingSystem_AvailableProcessors", "java_lang_operatingsystem_availableprocessors"
)

var wanted = slices.Concat([]string{cpuSeconds, residentBytes, startSeconds, goPauses, javaGC, goThreads, javaCPUs, javaCPUsLower},
	heapMax, poolUsed, poolSurvived, collections)

// uselessError is a driver.ErrUnknown that says why a page has no figures of the server, briefly enough to share a line with its host.
type uselessError string

func (e uselessError) Error() string { return string(e) }
func (uselessError) Unwrap() error   { return driver.ErrUnknown }

// Parse returns the figures on a page. Its errors wrap driver.ErrUnknown, and quote nothing of the page.
func Parse(content []byte) (driver.SelfReport, error) {
	// A page may have megabytes, and the parser's garbage would hold up the clients in this process.
	var kept bytes.Buffer
	for line := range bytes.Lines(content) {
		line = bytes.TrimSpace(line)
		name := line[:max(0, bytes.IndexAny(line, "{ \t"))]
		if isOfExporter(name, line) {
			return driver.SelfReport{}, uselessError("the page is that of an exporter")
		}
		if slices.ContainsFunc(wanted, func(w string) bool { return w == string(name) }) {
			kept.Write(line)
			kept.WriteByte('\n')
		}
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(&kept)
	if err != nil {
		return driver.SelfReport{}, uselessError("the page is not in Prometheus's format")
	}
	r, err := page(families).report()
	r.Bytes = len(content)
	return r, err
}

// isOfExporter reports whether a line shows that the page is served by a program beside the server. By convention, such a program has
// "exporter" in the names of its own figures, or tells in NAME_up whether it has reached the server.
func isOfExporter(name, line []byte) bool {
	if bytes.HasPrefix(name, []byte("jmx_exporter_")) { // the agent runs within the server
		return string(name) == "jmx_exporter_build_info" && !bytes.Contains(line, []byte("javaagent"))
	}
	saysUp := string(name) == "up" || bytes.HasSuffix(name, []byte("_up")) && bytes.Count(name, []byte("_")) == 1
	// The exporters for NATS and Kafka may do neither.
	known := bytes.HasPrefix(name, []byte("gnatsd_")) || string(name) == "kafka_brokers"
	return saysUp || known || bytes.Contains(name, []byte("_exporter_"))
}

// page has the wanted lines by name. They have no type, because the comments are left out.
type page map[string]*dto.MetricFamily

func (p page) report() (r driver.SelfReport, err error) {
	series := p[cpuSeconds].GetMetric()
	if len(series) > 1 {
		return r, uselessError("the page tells of several processes")
	}
	cpu, known := p.value(cpuSeconds)
	if !known {
		return r, uselessError("the page has no " + cpuSeconds)
	}
	r.CPU, r.Collector = seconds(cpu), p.collector()
	if ms := series[0].GetTimestampMs(); ms != 0 {
		r.At = time.UnixMilli(ms)
	}
	if started, known := p.value(startSeconds); known {
		r.Process = strconv.FormatFloat(started, 'f', -1, 64)
	}
	resident, _ := p.value(residentBytes)
	r.Resident, r.Heap = int64(resident), p.heap()
	for _, name := range []string{goThreads, javaCPUs, javaCPUsLower} {
		cpus, _ := p.value(name)
		r.CPUs = max(r.CPUs, int(min(cpus, mostCPUs)))
	}
	return r, nil
}

const (
	mostCPUs = 1 << 16
	// Larger values would overflow.
	mostSeconds, mostOfAny = 9e9, 1e18
)

// value returns a figure that has one series.
func (p page) value(name string) (v float64, known bool) {
	if series := p[name].GetMetric(); len(series) == 1 {
		if v := series[0].GetUntyped().GetValue(); 0 <= v && v < mostOfAny {
			return v, true
		}
	}
	return 0, false
}

func seconds(v float64) *time.Duration {
	if 0 <= v && v < mostSeconds {
		return new(time.Duration(v * float64(time.Second)))
	}
	return nil
}

// collector returns the time of the pauses. Some of Java's collectors also count the time in which they run beside the program.
func (p page) collector() *time.Duration {
	if pauses, known := p.value(goPauses); known {
		return seconds(pauses)
	}
	concurrent := func(label *dto.LabelPair) bool {
		return label.GetName() == "gc" && (strings.HasSuffix(label.GetValue(), "Cycles") || label.GetValue() == "ConcurrentMarkSweep")
	}
	pauses, known := 0.0, false
	for _, series := range p[javaGC].GetMetric() {
		if !slices.ContainsFunc(series.GetLabel(), concurrent) {
			pauses, known = pauses+series.GetUntyped().GetValue(), true
		}
	}
	if !known {
		return nil
	}
	return seconds(pauses)
}
