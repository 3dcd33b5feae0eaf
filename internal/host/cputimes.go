package host

import (
	"errors"
	"io/fs"
	"strconv"
	"strings"
	"time"
)

// cpuTick is the unit of CPU times in /proc. USER_HZ is 100 on every Linux that Go runs on.
const cpuTick = 10 * time.Millisecond

// cpuTimes holds the CPU times of the whole machine since it started, in ticks (cpuTick).
type cpuTimes struct {
	user, system, idle, irq, steal uint64
	cpus                           int
}

func (c cpuTimes) total() uint64 { return c.user + c.system + c.idle + c.irq + c.steal }

// sub returns the ticks from before to c. Differences are clamped at 0, because idle time can go
// backwards on some kernels.
func (c cpuTimes) sub(before cpuTimes) cpuTimes {
	return cpuTimes{
		user:   c.user - min(c.user, before.user),
		system: c.system - min(c.system, before.system),
		idle:   c.idle - min(c.idle, before.idle),
		irq:    c.irq - min(c.irq, before.irq),
		steal:  c.steal - min(c.steal, before.steal),
		cpus:   c.cpus,
	}
}

func readCPU(root fs.FS) (cpuTimes, error) {
	b, err := fs.ReadFile(root, "proc/stat")
	if err != nil {
		return cpuTimes{}, errors.New(errorText(err))
	}
	c, ok := parseStat(b)
	if !ok {
		return cpuTimes{}, errors.New("/proc/stat has an unknown format")
	}
	return c, nil
}

// parseStat reads the machine's totals from the "cpu" line of /proc/stat, and counts the "cpuN" lines.
func parseStat(b []byte) (times cpuTimes, ok bool) {
	cpus := 0
	for line := range strings.Lines(string(b)) {
		fields := strings.Fields(line)
		if len(fields) == 0 {
			continue
		}
		label, columns := fields[0], fields[1:]
		switch {
		case label == "cpu":
			if times, ok = parseCPUColumns(columns); !ok {
				return cpuTimes{}, false
			}
		case strings.HasPrefix(label, "cpu"):
			cpus++
		}
	}
	times.cpus = cpus
	return times, ok
}

// parseCPUColumns parses the numbers on the "cpu" line of /proc/stat.
func parseCPUColumns(columns []string) (cpuTimes, bool) {
	// The guest columns, which follow these, are already included in user and nice.
	const (
		user = iota
		nice
		system
		idle
		iowait
		irq
		softirq
		steal
		numColumns
	)
	const maxTickBits = 56 // so that sums cannot overflow
	if len(columns) < numColumns {
		return cpuTimes{}, false
	}
	var ticks [numColumns]uint64
	for i := range ticks {
		n, err := strconv.ParseUint(columns[i], 10, maxTickBits)
		if err != nil {
			return cpuTimes{}, false
		}
		ticks[i] = n
	}
	return cpuTimes{
		user:   ticks[user] + ticks[nice],
		system: ticks[system],
		idle:   ticks[idle] + ticks[iowait],
		irq:    ticks[irq] + ticks[softirq],
		steal:  ticks[steal],
	}, true
}

// parseLoad returns the one-minute average of /proc/loadavg.
func parseLoad(b []byte) (float64, bool) {
	f := strings.Fields(string(b))
	if len(f) < 3 {
		return 0, false
	}
	const maxPlausible = 1e9
	load, err := strconv.ParseFloat(f[0], 64)
	return load, err == nil && load >= 0 && load < maxPlausible
}
