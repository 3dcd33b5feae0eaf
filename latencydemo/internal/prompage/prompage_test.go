package prompage_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	_ "felix/internal/testkit/hermetic"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/prompage"
)

const process = `# HELP process_cpu_seconds_total Total user and system CPU time spent in seconds.
# TYPE process_cpu_seconds_total counter
process_cpu_seconds_total 12.5
process_resident_memory_bytes 3.2e+08
process_start_time_seconds 1.79886355025E9
`

var pages = []struct {
	name, page string
	collector  *time.Duration
	cpus       int
	heap       *driver.Heap
	refusal    string
}{
	{name: "plain", page: process + "a line that is wrong {\n"},
	{name: "Go", page: process + "go_gc_duration_seconds{quantile=\"1\"} 9\ngo_gc_duration_seconds_sum 0.25\ngo_sched_gomaxprocs_threads 4",
		collector: new(250 * time.Millisecond), cpus: 4},
	{name: "JMX agent", page: process + `jmx_exporter_build_info{name="jmx_prometheus_javaagent",version="1.0.1"} 1
jvm_gc_collection_seconds_sum{gc="G1 Young Generation",} 1.5
jvm_gc_collection_seconds_sum{gc="G1 Old Generation",} 0.5
`, collector: new(2 * time.Second), heap: &driver.Heap{}},
	{name: "G1 with agent 0.20", page: process + `jvm_gc_collection_seconds_count{gc="G1 Young Generation",} 3.0
jvm_memory_bytes_committed{area="heap",} 2.0E8
jvm_memory_bytes_committed{area="nonheap",} 1.4E7
jvm_memory_bytes_max{area="heap",} 2.6E8
jvm_memory_pool_bytes_used{pool="G1 Eden Space",} 1.0E8
jvm_memory_pool_bytes_used{pool="G1 Old Gen",} 4000000.0
jvm_memory_pool_collection_used_bytes{pool="G1 Old Gen",} 0.0
jvm_memory_pool_collection_used_bytes{pool="G1 Survivor Space",} 1000000.0
`, heap: &driver.Heap{Max: 260e6, Collections: 3, Survived: 1e6, Retained: 5e6}},
	{name: "one generation with agent 1.0", page: process + `jvm_memory_max_bytes{area="heap"} -1.0
jvm_memory_committed_bytes{area="heap"} 2.0E8
jvm_memory_pool_used_bytes{pool="ZHeap"} 1.0E8
jvm_memory_pool_collection_used_bytes{pool="ZHeap"} 8000000.0
`, heap: &driver.Heap{Survived: 8e6, Retained: 8e6}},
	{name: "ZGC", page: process + `jvm_gc_collection_seconds_sum{gc="ZGC Major Cycles"} 30
jvm_gc_collection_seconds_sum{gc="ZGC Major Pauses"} 0.5
`, collector: new(500 * time.Millisecond), heap: &driver.Heap{}},
	{name: "JMX exporter alone", page: process + `jmx_exporter_build_info{name="jmx_prometheus_httpserver"} 1`, refusal: "exporter"},
	{name: "Redis exporter", page: process + `redis_exporter_build_info{version="1"} 1`, refusal: "exporter"},
	{name: "any exporter", page: process + "rabbitmq_up 1", refusal: "exporter"},
	{name: "NATS exporter", page: process + `gnatsd_varz_cpu{server_id="a"} 114`, refusal: "exporter"},
	{name: "two processes", page: "process_cpu_seconds_total{pid=\"1\"} 1\nprocess_cpu_seconds_total{pid=\"2\"} 1\n", refusal: "several"},
	{name: "no number", page: "process_cpu_seconds_total NaN\n", refusal: "has no"},
	{name: "negative", page: "process_cpu_seconds_total -1\n", refusal: "has no"},
	{name: "broken", page: "process_cpu_seconds_total s3cret\n", refusal: "format"},
	{name: "HTML", page: "<html>log in</html>", refusal: "has no"},
	{name: "empty", refusal: "has no"},
}

func TestParse(t *testing.T) {
	for _, tt := range pages {
		t.Run(tt.name, func(t *testing.T) {
			got, err := prompage.Parse([]byte(tt.page))
			if tt.refusal != "" {
				if !errors.Is(err, driver.ErrUnknown) || !strings.Contains(err.Error(), tt.refusal) || strings.Contains(err.Error(), "s3cret") {
					t.Errorf("error %v, want %q", err, tt.refusal)
				}
				return
			}
			want := driver.SelfReport{
				Process: "1798863550.25", CPU: new(12500 * time.Millisecond), Resident: 320e6, Collector: tt.collector, CPUs: tt.cpus, Bytes: len(tt.page),
				Heap: tt.heap,
			}
			if diff := cmp.Diff(want, got); diff != "" || err != nil {
				t.Error(err, diff)
			}
		})
	}
}

func FuzzParse(f *testing.F) {
	for _, tt := range pages {
		f.Add([]byte(tt.page))
	}
	f.Fuzz(func(t *testing.T, page []byte) {
		r, err := prompage.Parse(page)
		if err != nil && !errors.Is(err, driver.ErrUnknown) || r.CPU != nil && *r.CPU < 0 || r.Collector != nil && *r.Collector < 0 || r.Resident < 0 {
			t.Errorf("%+v, %v", r, err)
		}
	})
}

func TestAsk(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		switch {
		case password != "s3cret":
			w.WriteHeader(http.StatusUnauthorized)
		case r.URL.Path == "/metrics":
			fmt.Fprint(w, process)
		case r.URL.Path == "/large":
			fmt.Fprint(w, process, strings.Repeat("#\n", driver.MaxPageBytes/2))
		case r.URL.Path == "/cut":
			panic(http.ErrAbortHandler)
		default:
			http.NotFound(w, r)
		}
	}))
	defer server.Close()
	for _, tt := range []struct {
		password, path string
		fails          bool
		final          error
	}{
		{"s3cret", "", false, nil},
		{"s3cret", "/metrics?token=s3cret", false, nil},
		{"wrong", "", true, driver.ErrUnknown},
		{"s3cret", "/other?token=s3cret", true, driver.ErrUnknown},
		{"s3cret", "/large", true, driver.ErrPageTooLarge},
		{"s3cret", "/cut?token=s3cret", true, nil},
	} {
		admin, _ := url.Parse(server.URL + tt.path)
		admin.User = url.UserPassword("alice", tt.password)
		source := prompage.New(admin, nil)
		r, err := source.Ask(t.Context())
		source.Close()
		if (err != nil) != tt.fails || (r.CPU == nil) != tt.fails || tt.final != nil && !errors.Is(err, tt.final) || strings.Contains(fmt.Sprint(err), "s3cret") {
			t.Errorf("%s: %+v, %v", tt.path, r, err)
		}
	}
}
