package redis

import (
	"context"
	"math"
	"strconv"
	"strings"
	"time"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/redis/resp"
)

// info has the fields of replies to INFO by name. Hosted servers and proxies leave many out.
type info map[string]string

func parseInfo(text string) info {
	fields := info{}
	for line := range strings.Lines(text) {
		if name, value, found := strings.Cut(strings.TrimSpace(line), ":"); found {
			fields[name] = value
		}
	}
	return fields
}

// askInfo asks for one section, or for the usual ones.
func askInfo(ctx context.Context, c *resp.Client, section ...string) (info, error) {
	reply := c.Do(ctx, append([]string{"INFO"}, section...)...)
	return parseInfo(reply.Text), reply.Err
}

// parseCount parses a number that is not negative, and that fits a time.Duration if it counts microseconds.
func parseCount(text string) (n int64, ok bool) {
	const bits = 53
	u, err := strconv.ParseUint(text, 10, bits)
	if err != nil {
		return 0, false
	}
	return int64(u), true
}

func (in info) count(name string) (n int64, told bool) { return parseCount(in[name]) }

func microseconds(n int64) time.Duration { return time.Duration(n) * time.Microsecond }

// cpuTime adds the time in the kernel and outside it. A total of 0 is the placeholder of a server that does not count.
func (in info) cpuTime(suffix string) *time.Duration {
	user, userErr := time.ParseDuration(in["used_cpu_user"+suffix] + "s")
	system, systemErr := time.ParseDuration(in["used_cpu_sys"+suffix] + "s")
	if userErr != nil || systemErr != nil || min(user, system) < 0 || user+system <= 0 {
		return nil
	}
	return new(user + system)
}

// usage returns what follows from one answer alone.
func (in info) usage() driver.SelfReport {
	report := driver.SelfReport{Process: in["run_id"], CPU: in.cpuTime("")}
	report.Resident, _ = in.count("used_memory_rss")
	if now, told := in.count("server_time_usec"); told {
		report.At = time.UnixMicro(now)
	}
	// The main thread of Valkey spins while it waits for its I/O threads, so its CPU time is then no sign of work.
	if spins := in["valkey_version"] != "" && in["io_threads_active"] == "1"; !spins {
		report.MainThread = in.cpuTime("_main_thread")
	}
	if flushing, told := in.count("eventloop_duration_aof_sum"); told && in["aof_enabled"] == "1" { // since Redis 7.2
		report.Disk = new(microseconds(flushing))
	}
	if ms, told := in.count("expire_cycle_cpu_milliseconds"); told && ms < math.MaxInt64/int64(time.Millisecond) {
		report.Expiry = new(time.Duration(ms) * time.Millisecond)
	}
	return report
}

// holdupsSince returns the forks and the delayed syncs. The server tells only how long its latest fork took.
func (in info) holdupsSince(before info) (holdups []driver.Holdup) {
	grown := func(name string) bool {
		from, toldFrom := before.count(name)
		to, toldTo := in.count(name)
		return toldFrom && toldTo && to > from
	}
	const latestFork, forks = "latest_fork_usec", "total_forks"
	length, _ := in.count(latestFork)
	earlier, toldEarlier := before.count(latestFork)
	if _, counted := in.count(forks); grown(forks) || !counted && toldEarlier && length > 0 && length != earlier {
		holdups = append(holdups, driver.Holdup{Kind: driver.HoldupFork, Length: microseconds(length)})
	}
	if grown("aof_delayed_fsync") {
		holdups = append(holdups, driver.Holdup{Kind: driver.HoldupSync})
	}
	return holdups
}

// commandTotals has the statistics of commands by the server's names, such as "keys" and "config|get".
type commandTotals map[string]driver.CommandTotal

// commands reads fields such as "cmdstat_keys:calls=2,usec=133562,usec_per_call=66781.00".
func (in info) commands() commandTotals {
	totals := commandTotals{}
	for field, value := range in {
		name, isCommand := strings.CutPrefix(field, "cmdstat_")
		if !isCommand || !commandName.MatchString(name) {
			continue
		}
		figures := parseInfo(figuresAsLines.Replace(value))
		calls, toldCalls := figures.count("calls")
		spent, toldSpent := figures.count("usec")
		if toldCalls && toldSpent {
			totals[strings.ToLower(name)] = driver.CommandTotal{Calls: calls, Time: microseconds(spent)}
		}
	}
	return totals
}

var figuresAsLines = strings.NewReplacer(",", "\n", "=", ":")
