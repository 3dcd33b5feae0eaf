package redis

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/redis/resp"
)

const us = time.Microsecond

// recorded returns what Redis 7.0.15 or Valkey 9.1.0 has answered.
func recorded(t testing.TB, server string) string {
	text, err := os.ReadFile("testdata/info-" + server + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), "\n", "\r\n")
}

func TestUsageInINFO(t *testing.T) {
	valkey := driver.SelfReport{
		Process: "47cab484fc9675bf2fd6cd157b1a6b232ee6b7ef", At: time.UnixMicro(1798863766772886),
		CPU: new(297201 * us), MainThread: new(297008 * us), Resident: 29831168, Disk: new(1173 * us), Expiry: new(0 * us),
	}
	spinning, fileless := valkey, valkey
	spinning.MainThread, fileless.Disk = nil, nil
	for name, tt := range map[string]struct {
		text string
		want driver.SelfReport
	}{
		"Redis": {recorded(t, "redis"), driver.SelfReport{
			Process: "ccac8eff1aeb48f5447e71e9ccdbcf3f7ccd89fc", At: time.UnixMicro(1798863765109171),
			CPU: new(392522 * us), MainThread: new(392389 * us), Resident: 41611264, Expiry: new(0 * us),
		}},
		"Valkey":                  {recorded(t, "valkey"), valkey},
		"Valkey with I/O threads": {recorded(t, "valkey") + "io_threads_active:1\r\n", spinning},
		"Valkey without a file":   {recorded(t, "valkey") + "aof_enabled:0\r\n", fileless},
		"expired keys":            {"expire_cycle_cpu_milliseconds:266\r\n", driver.SelfReport{Expiry: new(266 * time.Millisecond)}},
		"half of the CPU time":    {text: "used_cpu_user:1.5\r\n"},
		"placeholders":            {text: "used_cpu_user:0.00\r\nused_cpu_sys:0.00\r\nused_memory_rss:-\r\n"},
		"negative":                {text: "used_cpu_user:5\r\nused_cpu_sys:-1\r\nused_memory_rss:-4\r\n"},
	} {
		if diff := cmp.Diff(tt.want, parseInfo(tt.text).usage()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestServersWithTheDefectOfTLS(t *testing.T) {
	for server, want := range map[string]bool{
		"redis 6.2.6": false, "redis 7.0.15": true, "redis 8.8.0": true, "redis 8.10.0": false,
		"valkey 8.0.2": true, "valkey 8.0.3": false, "valkey 9.1.0": false, "": false,
	} {
		got := []bool{tlsDefect(server, true).Text != "", tlsDefect(server, false).Text != ""}
		if diff := cmp.Diff([]bool{want, false}, got); diff != "" {
			t.Errorf("%s, with and without TLS (-want +got):\n%s", server, diff)
		}
	}
}

func TestForksAndDelayedSyncs(t *testing.T) {
	fork := []driver.Holdup{{Kind: driver.HoldupFork, Length: 900 * us}}
	for name, tt := range map[string]struct {
		before, now string
		want        []driver.Holdup
	}{
		"first answer":            {"", "total_forks:3 latest_fork_usec:900 aof_delayed_fsync:2", nil},
		"nothing new":             {"total_forks:3 latest_fork_usec:900 aof_delayed_fsync:2", "total_forks:3 latest_fork_usec:900 aof_delayed_fsync:2", nil},
		"a fork of equal length":  {"total_forks:3 latest_fork_usec:900", "total_forks:4 latest_fork_usec:900", fork},
		"without a count":         {"latest_fork_usec:800", "latest_fork_usec:900", fork},
		"reset":                   {"total_forks:3 latest_fork_usec:900 aof_delayed_fsync:2", "total_forks:0 latest_fork_usec:0 aof_delayed_fsync:0", nil},
		"a sync":                  {"aof_delayed_fsync:2", "aof_delayed_fsync:3", []driver.Holdup{{Kind: driver.HoldupSync}}},
		"the file is switched on": {"aof_enabled:0", "aof_delayed_fsync:3", nil},
	} {
		parse := func(fields string) info { return parseInfo(strings.ReplaceAll(fields, " ", "\r\n")) }
		if diff := cmp.Diff(tt.want, parse(tt.now).holdupsSince(parse(tt.before))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestWorkOfOthers(t *testing.T) {
	type totals = map[string]driver.CommandTotal
	total := func(calls int64, spent time.Duration) driver.CommandTotal {
		return driver.CommandTotal{Calls: calls, Time: spent}
	}
	begin := commandTotals{"info": total(5, 50), "keys": total(7, 700)}
	for name, tt := range map[string]struct {
		later []commandTotals
		want  totals
	}{
		"only ours":     {[]commandTotals{{"info": total(9, 90), "keys": total(7, 700), "publish": total(99, 9000)}}, totals{}},
		"a subcommand":  {[]commandTotals{{"info": total(9, 90), "keys": total(8, 900), "config|set": total(1, 5)}}, totals{"KEYS": total(1, 200), "CONFIG SET": total(1, 5)}},
		"a script":      {[]commandTotals{{"info": total(9, 90), "keys": total(8, 900), "eval": total(1, 210)}}, totals{"EVAL": total(1, 210)}},
		"a transaction": {[]commandTotals{{"info": total(9, 90), "keys": total(8, 900), "exec": total(1, 210)}}, totals{"KEYS": total(1, 200)}},
		"a reset": {
			[]commandTotals{{"info": total(9, 90), "keys": total(8, 900)}, {"info": total(1, 10), "keys": total(9, 1000)}}, totals{"KEYS": total(10, 1200)},
		},
		"no statistics": {[]commandTotals{{}}, nil},
	} {
		var w othersWork
		own := append([]string{"publish"}, questionCommands...)
		got := w.add(begin, own)
		for _, later := range tt.later {
			got = w.add(later, own)
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func logged(id, usec int64, client string, words ...any) any {
	return []any{id, int64(1798863764), usec, words, client, ""}
}

func asReply(value any) (r resp.Reply) {
	list, isList := value.([]any)
	if !isList && value != nil {
		r.Text = fmt.Sprint(value)
	}
	for _, item := range list {
		r.Items = append(r.Items, asReply(item))
	}
	return r
}

func TestHoldupsInTheSlowLog(t *testing.T) {
	const client = "127.0.0.1:46844"
	known := parseInfo(recorded(t, "redis") + "cmdstat_config|set:calls=1,usec=9\r\n").commands()
	ran := func(command string, usec int64) driver.Holdup {
		return driver.Holdup{Command: command, Length: time.Duration(usec) * us}
	}
	script := logged(3, 147719, client, "eval", `redis.call("keys","y*")`, "0")
	for name, tt := range map[string]struct {
		reply []any
		want  []driver.Holdup
	}{
		"a script in Redis": {
			[]any{script, logged(2, 147550, "?:0", "keys", "y*"), logged(1, 68837, client, "keys", "x*")},
			[]driver.Holdup{ran("EVAL", 147719), ran("KEYS", 68837)},
		},
		"a script in Valkey": {[]any{script, logged(2, 147550, client, "keys", "y*")}, []driver.Holdup{ran("EVAL", 147719)}},
		"beside a script":    {[]any{script, logged(2, 20000, "127.0.0.1:5", "KEYS", "y*")}, []driver.Holdup{ran("EVAL", 147719), ran("KEYS", 20000)}},
		"a subcommand":       {[]any{logged(1, 20000, client, "Config", "Set", "save", "")}, []driver.Holdup{ran("CONFIG SET", 20000)}},
		"before Redis 4":     {[]any{[]any{int64(1), int64(5), int64(20000), []any{"keys", "*"}}}, []driver.Holdup{ran("KEYS", 20000)}},
		"our questions":      {[]any{logged(2, 20000, client, "config", "get", "save"), logged(1, 20000, client, "info")}, nil},
		"a renamed command":  {[]any{logged(1, 20000, client, "b840fc02d524", "*")}, nil},
		"no entries":         {[]any{"OK", []any{}, logged(-1, 5, client, "keys"), logged(1, 1<<62, client, "keys"), logged(1, 5, client)}, nil},
	} {
		if diff := cmp.Diff(tt.want, holdupsOf(parseSlowLog(asReply(tt.reply)), known, questionCommands)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestNoArgumentLeavesTheSlowLog(t *testing.T) {
	random, known := rand.New(rand.NewPCG(1, 2)), parseInfo(recorded(t, "valkey")).commands()
	values := []any{"keys", "config", "get", "eval", "secret", "keys secret", "keys|secret", int64(7), int64(-1), nil, []any{"secret"}}
	some := func() (list []any) {
		for range random.IntN(5) {
			list = append(list, values[random.IntN(len(values))])
		}
		return list
	}
	named := map[string]bool{}
	for range 2000 {
		for _, h := range holdupsOf(parseSlowLog(asReply([]any{some(), logged(2, 9, "secret", some()...), logged(1, 5, "", some()...)})), known, nil) {
			named[h.Command] = true
		}
	}
	if diff := cmp.Diff(map[string]bool{"KEYS": true, "CONFIG GET": true, "EVAL": true}, named); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestOnlyALastingRefusalEndsTheQuestions(t *testing.T) {
	for reply, want := range map[string]bool{
		"NOPERM this user has no permissions": true, "ERR unknown command 'info'": true,
		"BUSY Redis is busy running a script": false, "LOADING Redis is loading": false, "ERR max number of clients reached": false, "EOF": false,
	} {
		if got := isForbidden(errors.New(reply)); got != want {
			t.Errorf("%s: got %t", reply, got)
		}
	}
}

func FuzzINFO(f *testing.F) {
	f.Add(recorded(f, "redis"))
	f.Add(recorded(f, "valkey"))
	f.Add("used_cpu_user:9223372036\nused_cpu_sys:9223372036\ncmdstat_a b:calls=1,usec=1\ncmdstat_b:calls=1,usec=9223372036854775807")
	f.Fuzz(func(t *testing.T, text string) {
		in := parseInfo(text)
		report := in.usage()
		for _, d := range []*time.Duration{report.CPU, report.MainThread, report.Disk} {
			if d != nil && *d < 0 {
				t.Errorf("a time of %v", *d)
			}
		}
		for name, total := range in.commands() {
			if total.Calls < 0 || total.Time < 0 || strings.ContainsAny(name, " \r\x1b") {
				t.Errorf("%q has %+v", name, total)
			}
		}
		if holdups := in.holdupsSince(in); len(holdups) > 0 {
			t.Errorf("equal answers give %+v", holdups)
		}
	})
}
