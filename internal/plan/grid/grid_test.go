package grid_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	_ "felix/internal/testkit/hermetic"
)

const example = `
why: an example
trials: 3
sizes: {idle_timeout: 10s}
levels:
  preset:
    P1: {publishers: 1}
    P4: {publishers: 4, pub_conns: 2, streams: 4}
blocks:
  - why: latency
    base: {batch: 1}
    factors:
      payload: [0, 4096]
      preset: [P1, P4]
  - why: throughput
    sizes: {max_deliveries: 5000000}
    base: {batch: 64, preset: P1}
    factors:
      broker.subscriber_queue_capacity: [8, 512]
`

func parse(t *testing.T, text string) *grid.Grid {
	t.Helper()
	g, err := grid.Parse("dir/example.yml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return g
}

func names(g *grid.Grid) []string {
	var all []string
	for i := range g.Cells {
		all = append(all, g.Cells[i].Name)
	}
	return all
}

func TestGridIsEveryCombinationOfItsBlocks(t *testing.T) {
	g := parse(t, example)
	if g.Name != "example" || g.Why != "an example" || g.Trials != 3 {
		t.Errorf("got name %q why %q trials %d", g.Name, g.Why, g.Trials)
	}
	want := []string{
		"batch=1 payload=0 preset=P1",
		"batch=1 payload=0 preset=P4",
		"batch=1 payload=4096 preset=P1",
		"batch=1 payload=4096 preset=P4",
		"batch=64 payload=256 preset=P1 broker.subscriber_queue_capacity=8",
		"batch=64 payload=256 preset=P1 broker.subscriber_queue_capacity=512",
	}
	if d := cmp.Diff(want, names(g)); d != "" {
		t.Error(d)
	}
	c := g.Cells[3]
	if c.Case.Publishers != 4 || c.Case.PubConns != 2 || c.Case.Streams != 4 || c.Case.Load != workload.LoadClosed || c.Preset != "P4" || c.Why != "latency" {
		t.Errorf("case 3 is %+v", c)
	}
	if d := cmp.Diff([]string{"--payload", "4096", "--publishers", "4", "--streams", "4", "--pub-conns", "2", "--idle-timeout", "10s"}, c.Args()); d != "" {
		t.Error(d)
	}
	if d := cmp.Diff([]string{"--batch", "64", "--broker-set", "subscriber_queue_capacity=8", "--max-deliveries", "5000000", "--idle-timeout", "10s"}, g.Cells[4].Args()); d != "" {
		t.Error(d)
	}
}

// awake ends the key of a case of lone messages, unless it says otherwise.
var awake = map[bool]string{true: " awake=on"}[runtime.GOOS == "linux"] + " waits=delivery"

func TestGridOfOneCaseHasAName(t *testing.T) {
	g := parse(t, "why: w\nblocks: [{base: {payload: 4096}}]")
	if want := []string{"payload=4096 batch=1 fanout=1 load=closed acks=per_message" + awake}; !slices.Equal(names(g), want) {
		t.Errorf("names = %q, want %q", names(g), want)
	}
	if g.Trials != grid.DefaultTrials {
		t.Errorf("trials = %d, want the default of %d", g.Trials, grid.DefaultTrials)
	}
}

func TestDigestIsOfWhatIsMeasured(t *testing.T) {
	digest := func(old, new string) string { return parse(t, strings.Replace(example, old, new, 1)).Digest }
	base := digest("", "")
	for _, tt := range []struct {
		why      string
		old, new string
		same     bool
	}{
		{"more trials of the same cases", "trials: 3", "trials: 9", true},
		{"the order of the file", "[0, 4096]", "[4096, 0]", true},
		{"prose", "why: latency", "why: delay", true},
		{"a name for the same levels", "P4", "P5", true},
		{"another payload", "[0, 4096]", "[0, 4095]", false},
		{"one case less", "[8, 512]", "[8]", false},
		{"another size", "10s", "11s", false},
		{"another setting", "[8, 512]", "[8, 511]", false},
	} {
		got := strings.ReplaceAll(example, tt.old, tt.new)
		if (parse(t, got).Digest == base) != tt.same {
			t.Errorf("%s: same digest = %v, want %v", tt.why, !tt.same, tt.same)
		}
	}
}

func TestGridSurvivesJSON(t *testing.T) {
	g := parse(t, strings.Replace(example, "{idle_timeout: 10s}", "{idle_timeout: 10s, warmup: 0, seed: 0, conn_stats: 0s}", 1))
	b, err := json.Marshal(g)
	if err != nil {
		t.Fatal(err)
	}
	var back grid.Grid
	if err := json.Unmarshal(b, &back); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(g.Cells, back.Cells); d != "" {
		t.Error(d)
	}
	if got := grid.Digest(back.Cells); got != g.Digest {
		t.Errorf("digest %s after JSON, %s before", got, g.Digest)
	}
	if err := back.Select([]string{"payload=1"}, nil); err == nil || !strings.Contains(err.Error(), "read from a file") {
		t.Errorf("Select on cases without their file = %v, want an error", err)
	}
}

// Every field of Case must be a factor of grids and have a flag of latencydemo. This test fails for a new field
// without them.
func TestEveryFieldOfCaseIsAFactor(t *testing.T) {
	levels := map[string]string{
		"probe": "relay", "system": "nats", "transport": "tls", "payload": "512", "batch": "8", "fanout": "3", "load": "flood", "rate": "100", "ramp": "2s", "arrival": "poisson", "acks": "per_batch",
		"inflight": "4", "lead": "1MiB", "publishers": "2", "streams": "2", "pub_conns": "2", "pub_streams_per_conn": "2", "sharding": "rr",
		"sub_conns": "1", "encoding": "json", "policy": "production", "topology": "split", "link": "'rtt=20ms,loss=1%'", "procs": "2", "cpus": "broker=0", "timer_slack": "1ms", "awake": "on", "profile": "high_memory",
		"payload_file": "doc.go", "payload_random": "0.5", "payload_pool": "9", "mix_per_message": "true",
		"no_subscribers": "0", "lone": "closed", "group_size": "4", "partitions": "8", "keys": "100",
		"backlog": "1MB", "fault": "'at=2s,kill'", "burst": "400", "payload_mix": "'100:95%,1KiB:5%'", "tenants": "'a:30,b:5'", "stall": "'0:1s:5s'", "slow": "'*:20MB'", "overload": "true",
		"rate_profile": "1:1s+2:1s", "reply": "true", "setup": "./load", "subjects": "10", "idle_conns": "10", "connect_rate": "5", "churn": "5",
		"broker_set": "broker.log_capacity", "client_set": "client.publish_queue_depth", "transport_set": "transport.keep_alive_ms", "system_set": "system.max_pending",
	}
	needs := map[string]string{"backlog": ", system: kafka, rate: 100", "mix_per_message": ", payload_mix: 100-200", "lead": ", load: saturate", "transport": ", probe: relay", "arrival": ", rate: 100", "ramp": ", rate: 100", "sub_conns": ", fanout: 2", "system_set": ", system: nats"}
	for _, name := range []string{"setup", "group_size", "partitions", "keys"} {
		needs[name] = ", system: kafka"
	}
	needs["subjects"], needs["connect_rate"] = ", system: nats", ", idle_conns: 10"
	needs["awake"] = ", load: flood" // for which auto means off on every system
	typ := reflect.TypeFor[workload.Case]()
	for i := range typ.NumField() {
		name, _, _ := strings.Cut(typ.Field(i).Tag.Get("json"), ",")
		level := levels[name]
		if level == "" {
			t.Errorf("field %s has no level in this test", name)
			continue
		}
		factor := name + ": " + level
		if name == "no_subscribers" {
			factor = "fanout: " + level
		}
		if name == "lone" {
			factor = "load: " + level
		}
		if name == "rate_profile" {
			factor = "rate: " + level
		}
		if strings.HasSuffix(name, "_set") {
			factor = level + ": 77"
		}
		with := parse(t, "why: w\nblocks:\n  - base: {"+factor+needs[name]+"}")
		without := parse(t, "why: w\nblocks:\n  - base: {"+strings.TrimPrefix(needs[name], ", ")+"}")
		if slices.Equal(with.Cells[0].Args(), without.Cells[0].Args()) {
			t.Errorf("%s changes no flag", factor)
		}
		if with.Digest == without.Digest {
			t.Errorf("%s does not change the digest", factor)
		}
	}
}

// Every field of Sizes can be set in a grid and has a flag.
func TestEverySizeIsAFlag(t *testing.T) {
	sizes := map[string]string{
		"total": "1000", "duration": "1m30s", "warmup": "0", "send_window": "8MiB", "max_deliveries": "99",
		"allow_undersized": "true", "idle_timeout": "2s", "seed": "0", "conn_stats": "0s", "trace_every": "0",
	}
	want := map[string]string{
		"total": "--total 1000", "duration": "--duration 1m30s", "warmup": "--warmup 0", "send_window": "--send-window 8388608", "max_deliveries": "--max-deliveries 99",
		"allow_undersized": "--allow-undersized", "idle_timeout": "--idle-timeout 2s", "seed": "--seed 0", "conn_stats": "--conn-stats 0s",
		"trace_every": "--trace-every 0",
	}
	if n := reflect.TypeFor[workload.Sizes]().NumField() - 1; n != len(sizes) { // warmup has two fields
		t.Errorf("%d sizes are tested, there are %d", len(sizes), n)
	}
	for key, value := range sizes {
		g := parse(t, fmt.Sprintf("why: w\nsizes: {%s: %s}\nblocks: [{}]", key, value))
		if got := strings.Join(g.Cells[0].Sizes.Args(), " "); got != want[key] {
			t.Errorf("%s: %s is %q, want %q", key, value, got, want[key])
		}
	}
	g := parse(t, "why: w\nsizes: {total: 5, warmup: 5}\nblocks: [{sizes: {total: auto, warmup: auto}}]")
	if f := g.Cells[0].Sizes.Args(); len(f) > 0 {
		t.Errorf("a block that goes back to auto has the flags %q", f)
	}
}

// A size is part of a case's key only if the grid varies it as a factor.
func TestSizesAsFactors(t *testing.T) {
	plain := "payload=256 batch=1 fanout=1 load=closed acks=per_message" + awake
	for _, tt := range []struct{ block, set, names, key, flags string }{
		{"sizes: {total: 1000}", "", plain, plain, "--total 1000"},
		{"factors: {total: [auto, 1000]}", "", "total=auto, total=1000", plain + " total=1000", "--total 1000"},
		{"factors: {duration: [1s, 90s]}", "", "duration=1s, duration=1m30s", plain + " duration=1m30s", "--duration 1m30s"},
		{"{sizes: {total: 5}, factors: {total: [9]}}", "", plain + " total=9", plain + " total=9", "--total 9"},
		{"sizes: {total: 5}", "trace_every=0,auto", "trace_every=0, trace_every=auto", plain + " trace_every=auto", "--total 5"},
		{"{sizes: {total: 5}}\n  - base: {total: 5}", "", plain + ", total=5", plain + " total=5", "--total 5"},
		{"base: {}", "conn_stats=0s", plain + " conn_stats=0s", plain + " conn_stats=0s", "--conn-stats 0s"},
		{"factors: {trace_every: [9], total: [7]}", "", plain + " total=7 trace_every=9", plain + " total=7 trace_every=9", "--total 7 --trace-every 9"},
	} {
		g := parse(t, "why: w\nblocks:\n  - "+tt.block)
		if tt.set != "" {
			if err := g.Select([]string{tt.set}, nil); err != nil {
				t.Errorf("%s: %v", tt.set, err)
			}
		}
		last := g.Cells[len(g.Cells)-1]
		if got := strings.Join(names(g), ", "); got != tt.names {
			t.Errorf("%s: cases %q, want %q", tt.block, got, tt.names)
		}
		if got := last.Key(); got != tt.key {
			t.Errorf("%s: key %q, want %q", tt.block, got, tt.key)
		}
		if got := strings.Join(last.Args(), " "); got != tt.flags {
			t.Errorf("%s: flags %q, want %q", tt.block, got, tt.flags)
		}
	}
}

func TestPlacementInAGrid(t *testing.T) {
	g := parse(t, `
why: where roles run
blocks:
  - why: each
    base: {topology: split, payload: 256}
    factors:
      procs: [auto, 1]
      cpus: ["broker=0", "broker=1,pub=0"]
      transport.gro: ["on", "off"]
      transport.sockets: [own, shared]
`)
	if len(g.Cells) != 16 {
		t.Errorf("%d cases, want 16", len(g.Cells))
	}
}

// A grid can contain probes beside the cases they are compared with. If a probe does not support a factor, the error
// names its place.
func TestProbeInGrid(t *testing.T) {
	g, err := grid.Parse("g.yml", []byte(`
why: the ceiling beside the broker
blocks:
  - base: {batch: 64, topology: split}
    factors: {probe: [none, relay], payload: [256, 4096], fanout: [1, 10]}
  - base: {probe: relay, batch: 64, payload: 4096}
    factors: {transport: [tls, tcp]}
`))
	if err != nil {
		t.Fatal(err)
	}
	if len(g.Cells) != 10 {
		t.Fatalf("%d cases, want 10", len(g.Cells))
	}
	relay := g.Cells[4]
	if relay.Name != "topology=split probe=relay payload=256 fanout=1 transport=quic" {
		t.Errorf("name %q", relay.Name)
	}
	if got := strings.Join(relay.Args(), " "); got != "probe relay --batch 64 --topology split" {
		t.Errorf("flags %q", got)
	}
	if got := strings.Join(g.Cells[8].Args(), " "); got != "probe relay --transport tls --payload 4096 --batch 64" {
		t.Errorf("flags %q", got)
	}
	for _, tt := range []struct{ block, want string }{
		{"{base: {probe: relay}, factors: {encoding: [binary, json]}}", "--encoding json"},
		{"{base: {probe: relay}, factors: {broker.log_capacity: [8, 9]}}", "--broker-set"},
		{"{base: {probe: raw}, factors: {fanout: [1, 10]}}", "--fanout 10"},
		{"{factors: {probe: [none, relai]}}", "want one of none, raw, relay"},
		{"{factors: {transport: [quic, tls]}}", "--transport tls"},
	} {
		_, err := grid.Parse("g.yml", []byte("why: no\nblocks:\n  - "+tt.block+"\n"))
		if err == nil || !strings.Contains(err.Error(), tt.want) || !strings.Contains(err.Error(), "g.yml:3") {
			t.Errorf("%s: %v, want %q with its line", tt.block, err, tt.want)
		}
	}
}

// The digest in a stored session may be that of keys which spell out their commands.
func TestHasDigest(t *testing.T) {
	var g grid.Grid
	if err := json.Unmarshal([]byte(`{"cells":[{"name":"setup=true·b","case":{"setup":"true b"}}]}`), &g); err != nil {
		t.Fatal(err)
	}
	c := g.Cells[0]
	const sealed = "setup=true·***0b9f7f4d4821"
	digestOf := func(word string) string {
		return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q %q\n", strings.Replace(c.Key(), sealed, word, 1), c.Sizes.Args())))
	}
	for word, want := range map[string]bool{sealed: true, "setup=true·b": true, "setup=true·c": false} {
		if got := grid.HasDigest(g.Cells, digestOf(word)); got != want || c.Name != sealed {
			t.Errorf("%s: got %v for the case %s, want %v", word, got, c.Name, want)
		}
	}
}
