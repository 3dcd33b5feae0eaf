package redis_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
	"felix/latencydemo/systems/redis/resp"
)

var redisStreams, _ = workload.ParseSystem("redis-streams") // the name is valid

// tryStreams runs a small trial on a running server.
func tryStreams(t *testing.T, s *driver.Server, c workload.Case, edits ...func(*runplan.Spec)) (*runrecord.Record, error) {
	c.System, c.Topology, c.SystemSet, c.Awake = redisStreams, workload.TopologyExternal, runplan.WithTLSOff(c.SystemSet), workload.AwakeOff
	return trialtest.Try(t.Context(), c, func(spec *runplan.Spec) {
		spec.External = &runplan.External{Addr: s.Addr, Stream: runplan.OwnStream}
		for _, edit := range edits {
			edit(spec)
		}
	})
}

func runStreams(t *testing.T, s *driver.Server, c workload.Case, edits ...func(*runplan.Spec)) *runrecord.Record {
	t.Helper()
	r, err := tryStreams(t, s, c, edits...)
	must(t, err)
	return r
}

// asBench logs in as the user bench.
func asBench(spec *runplan.Spec) { spec.Login.Token = "bench:pw" }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// addOrders gives the user a stream with an entry that an earlier run has left, and a group that has not read it.
func addOrders(t *testing.T, admin *resp.Client) {
	do(t, admin, "XADD", "orders", "*", "payload", string(measure.Marker(0)))
	do(t, admin, "XGROUP", "CREATE", "orders", "billing", "0")
}

// ordersAndKeys lists the keys of a server, and of its stream orders the groups and the first entries.
func ordersAndKeys(t *testing.T, admin *resp.Client, entries int) (all []string) {
	for _, key := range do(t, admin, "KEYS", "*").Items {
		all = append(all, key.Text)
	}
	for _, g := range do(t, admin, "XINFO", "GROUPS", "orders").Items {
		all = append(all, fmt.Sprint(g.Field("name").Text, " at ", g.Field("last-delivered-id").Text, " with ", g.Count("pending")))
	}
	return append(all, fmt.Sprint(do(t, admin, "XRANGE", "orders", "-", "+", "COUNT", fmt.Sprint(entries))))
}

// settingsOf reads "NAME=VALUE NAME=VALUE".
func settingsOf(text string) map[string]string {
	set := map[string]string{}
	for pair := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(pair, "=")
		set[name] = value
	}
	return set
}

func TestStreamsPromise(t *testing.T) {
	for _, tt := range []struct{ set, assumed, want string }{
		{"", "", "ack received, slow readers: buffered"},
		{"appendonly=yes", "", "ack received, slow readers: buffered"},
		{"appendonly=yes appendfsync=no", "", "ack stored, slow readers: buffered"},
		{"appendonly=yes appendfsync=always file_system=ext4", "", "ack synced, slow readers: buffered"},
		{"appendonly=yes appendfsync=always file_system=tmpfs", "", "ack stored, slow readers: buffered"},
		{"appendonly=yes appendfsync=always", "", "ack synced (assumed), slow readers: buffered"},
		{"appendonly=yes appendfsync=always no-appendfsync-on-rewrite=yes", "", "ack stored, slow readers: buffered"},
		{"appendonly=no appendfsync=always", "", "ack received, slow readers: buffered"},
		{"appendonly=yes appendfsync=no", "appendfsync", "ack stored (assumed), slow readers: buffered"},
		{"appendonly=yes appendfsync=no connected_replicas=1", "", "ack stored, slow readers: buffered, a failover may lose messages"},
		{"maxmemory=1gb maxmemory-policy=allkeys-lfu", "", "ack received, slow readers: dropped"},
		{"maxmemory=1gb maxmemory-policy=volatile-lru", "", "ack received, slow readers: buffered"},
		{"maxmemory-policy=allkeys-lru", "", "ack received, slow readers: buffered"},
		{"", "maxmemory-policy", "ack received, slow readers: unknown"},
		{"", "trimmed_by_others", "ack received, slow readers: buffered (assumed)"},
		{"maxlen=1k", "", "ack received, slow readers: dropped"},
	} {
		c, err := workload.Case{System: redisStreams}.Resolve()
		must(t, err)
		d, trial := driver.Find(redisStreams), &driver.Trial{Case: c, UsersServer: true, Unconfirmed: []string{tt.assumed}, Facts: &driver.Facts{}}
		trial.Set, err = driver.Configure(d, c.Policy, nil)
		must(t, err)
		for name, value := range settingsOf(tt.set) {
			trial.Set[name] = value
		}
		p, err := d.Promise(trial)
		must(t, err)
		if diff := cmp.Diff(tt.want+", no TLS", p.String()); diff != "" {
			t.Errorf("%q, with %q assumed (-want +got):\n%s", tt.set, tt.assumed, diff)
		}
	}
}

func TestStreamsRefuseSettings(t *testing.T) {
	for set, want := range map[string]string{
		"maxlen=0": "want auto, none", "prefetch=lots": "want auto, or 1", "maxmemory=much": "want a size",
		"appendfsync=always": "add --system-set appendonly=yes", "maxmemory-policy=allkeys-lru": "add --system-set maxmemory",
		"maxlen=6000": "cannot hold its 6000 messages", "maxmemory=1mb": "cannot hold --backlog",
	} {
		_, err := target.Resolve(runplan.Spec{Case: workload.Case{System: redisStreams, SystemSet: settingsOf(set), Payload: 256, Backlog: 6000 * 256}})
		systemtest.WantUsageError(t, err, want, "")
	}
}

func TestStreamsAskUsersServer(t *testing.T) {
	racetest.Heavy(t)
	racetest.Slow(t)
	t.Parallel()
	const conf = "appendonly yes\nappendfsync no\nmaxmemory 1gb\nmaxmemory-policy allkeys-lru\nuser bench on >pw ~* +@all "
	for _, tt := range []struct{ denied, promise, appendOnly, fsync, eviction string }{
		{"", "ack stored, slow readers: dropped", "yes, server", "no, server", "allkeys-lru, server"},
		{"-config", "ack received, slow readers: dropped", "yes, server", "<nil>, unknown", "allkeys-lru, server"},
		{"-config -info", "ack received, slow readers: unknown", "<nil>, unknown", "<nil>, unknown", "<nil>, unknown"},
	} {
		r := runStreams(t, startRedis(t, conf+tt.denied), workload.Case{}, asBench)
		trialtest.MustBeComplete(t, r)
		systemtest.WantSettings(t, r, map[string]string{"appendonly": tt.appendOnly, "appendfsync": tt.fsync, "maxmemory-policy": tt.eviction})
		if diff := cmp.Diff(tt.promise+", no TLS", r.Promise.String()); diff != "" {
			t.Errorf("%q (-want +got):\n%s", tt.denied, diff)
		}
	}
}

func TestStreamsRefuseServers(t *testing.T) {
	racetest.Heavy(t)
	racetest.Slow(t)
	t.Parallel()
	cluster := func() string { return fmt.Sprintf("cluster-enabled yes\ncluster-port %d", drivertest.FreePort(t)) }
	for _, tt := range []struct{ conf, rules, stream, path, set, text, hint string }{
		{conf: cluster(), text: "node of a Redis Cluster", hint: "without cluster mode"},
		{conf: cluster(), path: "1", text: "select the database", hint: "as a cluster requires"},
		{conf: fmt.Sprintf("replicaof 127.0.0.1 %d", drivertest.FreePort(t)), text: "READONLY", hint: "name the primary"},
		{rules: "-xgroup", text: "NOPERM", hint: "+@stream"},
		{rules: "-xtrim", text: "trim stream", hint: "+@stream"},
		{rules: "-select", path: "1", text: "select the database: NOPERM", hint: "leave the path of the URL out"},
		{set: "appendonly=yes", text: "appendonly=yes: the server reports no", hint: "running server"},
		{conf: "maxmemory 1gb", set: "maxmemory=1g", text: "the server reports 1073741824", hint: "running server"},
		{path: "first", text: "not the number of a database", hint: "redis://HOST/0"},
		{stream: "price", text: "holds a string", hint: "another key"},
		{stream: "orders", set: "maxlen=10", text: "would delete the entries of your stream", hint: "leave that setting"},
	} {
		s := startRedis(t, tt.conf+"\nuser bench on >pw ~* +@all "+tt.rules)
		if tt.stream != "" {
			addOrders(t, redisAdmin(t, s))
			do(t, redisAdmin(t, s), "SET", "price", "1")
		}
		_, err := tryStreams(t, s, workload.Case{SystemSet: settingsOf(tt.set)}, asBench, func(spec *runplan.Spec) {
			if spec.External.Path = tt.path; tt.stream != "" {
				systemtest.WithStream(tt.stream)(spec)
			}
		})
		systemtest.WantUsageError(t, err, tt.text, tt.hint)
	}
}

// The user may not destroy groups, so the server still tells of them after the run.
func TestStreamsCountsAgreeWithXINFO(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startRedis(t, "user bench on >pw ~* +@all -xgroup|destroy")
	admin := redisAdmin(t, s)
	do(t, admin, "SELECT", "3")
	addOrders(t, admin)
	c := workload.Case{Fanout: 2, GroupSize: 3, Publishers: 2, Batch: 8}
	r := runStreams(t, s, c, asBench, systemtest.WithStream("orders"), func(spec *runplan.Spec) {
		spec.External.Path, spec.Sizes.Total, spec.Sizes.Warmup = "3", 4000, 0
	})
	trialtest.MustBeComplete(t, r)

	type group struct{ Read, Lag, Consumers int64 }
	type counts struct {
		Added, Length int64
		Groups        []group
	}
	const before = 2 // the earlier entry, and the message with which the bench checks a server
	n := before + r.Counts.Published
	want := counts{Added: n, Length: n, Groups: []group{{Lag: n}}}
	for _, sub := range r.Subscribers {
		want.Groups = append(want.Groups, group{Read: before + sub.Delivered, Consumers: 3})
	}
	info := do(t, admin, "XINFO", "STREAM", "orders")
	got := counts{Added: info.Count("entries-added"), Length: info.Count("length")}
	for _, g := range do(t, admin, "XINFO", "GROUPS", "orders").Items {
		got.Groups = append(got.Groups, group{g.Count("entries-read"), g.Count("lag"), g.Count("consumers")})
	}
	if diff := cmp.Diff(want, got); diff != "" || r.Counts.Published != 4000 {
		t.Errorf("%d published; (-record +XINFO):\n%s", r.Counts.Published, diff)
	}
}

func TestEntriesOfOthersAreIgnored(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startRedis(t, "")
	admin, added := redisAdmin(t, s), false
	addOrders(t, admin)
	r := runStreams(t, s, workload.Case{Rate: 500}, systemtest.WithStream("orders"), func(spec *runplan.Spec) {
		spec.Progress = func(p runplan.Progress) {
			if p.Phase == runplan.PhaseWarmup && !added {
				added = admin.Do(t.Context(), "XADD", "orders", "*", "a", "", "b", "2").Err == nil
			}
		}
	})
	got := []int64{r.Counts.Delivered, r.Counts.Others}
	blamed := r.Has(finding.CodeForeign, finding.CodeCorrupt, finding.CodeSubscriberEnded)
	if diff := cmp.Diff([]int64{r.Counts.Published, 1}, got); diff != "" || blamed {
		t.Errorf("reasons %q; delivered and others (-want +got):\n%s", r.Reasons, diff)
	}
}

func TestPubSubOnAStreamPointsToStreams(t *testing.T) {
	racetest.Heavy(t)
	racetest.Slow(t)
	t.Parallel()
	s := startRedis(t, "")
	addOrders(t, redisAdmin(t, s))
	for stream, want := range map[string]bool{"orders": true, "news": false} {
		r := runStreams(t, s, workload.Case{}, systemtest.WithStream(stream), func(spec *runplan.Spec) { spec.Case.System = workload.SystemRedis })
		if got := strings.Contains(strings.Join(r.Warnings, "\n"), "give --system redis-streams"); got != want {
			t.Errorf("--stream %s: warnings %q", stream, r.Warnings)
		}
	}
}

func TestHabitsOfSoundServersWithStreams(t *testing.T) {
	racetest.Heavy(t)
	racetest.Slow(t)
	t.Parallel()
	hosted := startRedis(t, "rename-command CONFIG \"\"\nuser default off\nuser bench on >pw ~bench.x* +@stream +type +del")
	systemtest.Cross(t, redisStreams, systemtest.Habit{
		Name:  "hosted, with only the rights for streams below one name",
		Start: func(*testing.T) string { return hosted.Addr },
		Spec: func(t *testing.T, s *runplan.Spec) {
			asBench(s)
			systemtest.WithStream("bench.x." + strings.NewReplacer("/", "_", ",", "").Replace(t.Name()))(s)
		},
	})
}

func TestStreamsLeaveNothing(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	t.Parallel()
	s := startRedis(t, "")
	admin := redisAdmin(t, s)
	addOrders(t, admin)
	drivertest.LeavesNothing(t, "redis-streams", drivertest.Inventory{Addr: s.Addr, Existing: "orders", List: func(t *testing.T) []string {
		return ordersAndKeys(t, admin, 1)
	}})
}
