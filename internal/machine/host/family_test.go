package host

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"felix/internal/machine/procfs"
)

// procTable is the /proc of made-up processes. The bench is process 50, and a child of 40.
type procTable fstest.MapFS

func newProcTable() procTable {
	m := procTable{}
	m.set(process{pid: 1, name: "init"}, process{pid: 40, parent: 1, name: "python3"}, process{pid: 50, parent: 40, name: "latencydemo"})
	return m
}

func (m procTable) set(all ...process) {
	for _, p := range all {
		m[fmt.Sprintf("proc/%d/stat", p.pid)] = &fstest.MapFile{Data: fmt.Appendf(nil, "%d (%s) S %d 7 7 0 -1 %d %d %d 0 0 %d %d %d %d 20 0 9 0 %d 1 1\n",
			p.pid, p.name, p.parent, p.flags, p.faults, p.childFaults, p.user, p.system, p.childUser, p.childSystem, p.startedAt)}
	}
}

// hold gives a process anonymous memory, of which share is its part, and 2 MiB of files that all processes have. In MiB.
func (m procTable) hold(pid int, anonymous, share, peak int) {
	m[fmt.Sprintf("proc/%d/status", pid)] = &fstest.MapFile{
		Data: fmt.Appendf(nil, "VmHWM: %d kB\nVmRSS: %d kB\nRssAnon: %d kB\nRssFile: 2048 kB\n", (peak+2)<<10, (anonymous+2)<<10, anonymous<<10)}
	m[fmt.Sprintf("proc/%d/smaps_rollup", pid)] = &fstest.MapFile{Data: fmt.Appendf(nil, "Pss_Anon: %d kB\nPss_File: 100 kB\n", share<<10)}
}

func (m procTable) end(pid int) {
	maps.DeleteFunc(m, func(name string, _ *fstest.MapFile) bool {
		return strings.HasPrefix(name, fmt.Sprintf("proc/%d/", pid))
	})
}

func (m procTable) serverOf(listeners ...int) *Family {
	return serverOf(fstest.MapFS(m), 50, listeners)
}

func TestServerOf(t *testing.T) {
	m := newProcTable()
	m.set(
		process{pid: 60, parent: 50, name: KeeperName}, process{pid: 61, parent: 60, name: "sh"}, process{pid: 62, parent: 61, name: "timeout"},
		process{pid: 63, parent: 62, name: "a (b) c"}, process{pid: 9, parent: 63, name: "after a wrap"}, process{pid: 64, parent: 60, name: "orphan"},
		process{pid: 70, parent: 1, name: "bash"}, process{pid: 71, parent: 70, name: "vi"}, process{pid: 72, parent: 70, name: "nginx"},
		process{pid: 73, parent: 72, name: "nginx"}, process{pid: 74, parent: 72, name: "cache"},
		process{pid: 80, parent: 40, name: "python3"}, process{pid: 81, parent: 40, name: "python3"},
	)
	for _, tt := range []struct {
		name            string
		listeners, want []int
	}{
		{"all below a keeper", []int{63}, []int{9, 61, 62, 63, 64}},
		{"a master that does not listen, but not its shell", []int{73}, []int{72, 73, 74}},
		{"not the script that has started the bench too", []int{80}, []int{80}},
		{"unrelated listeners", []int{80, 81}, []int{80, 81}},
		{"a server in that script does not own the bench", []int{40}, []int{40, 80, 81}},
		{"a server in the bench does not own its roles", []int{50}, []int{50}},
		{"gone", []int{99}, nil},
	} {
		if got := slices.Sorted(slices.Values(m.serverOf(tt.listeners...).PIDs())); !slices.Equal(got, tt.want) {
			t.Errorf("%s: processes %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestUsageOfAFamily(t *testing.T) {
	master := process{pid: 60, parent: 1, name: "server", user: 100, system: 40}
	worker := process{pid: 61, parent: 60, name: "server", startedAt: 1, user: 23, system: 5, faults: 50_000, flags: forkedWithoutExec}
	waitedFor := func(m procTable, user, faults int64) {
		master := master
		master.childUser, master.childFaults = user, faults
		m.set(master)
	}
	const unknown = -1
	for _, tt := range []struct {
		name           string
		change         func(procTable, *Family)
		ticks, peakMiB int64
	}{
		{"shared pages count once", func(procTable, *Family) {}, 168, 102},
		{"the worker holds more", func(m procTable, _ *Family) { m.hold(61, 300, 250, 300) }, 168, 302},
		{"the worker has held more", func(m procTable, _ *Family) { m.hold(61, 100, 50, 300) }, 168, 302},
		{"a child is born", func(m procTable, _ *Family) {
			m.set(process{pid: 62, parent: 61, user: 7})
			m.hold(62, 30, 30, 30)
		}, 175, 132},
		{"the worker grows and ends", func(m procTable, f *Family) {
			m.hold(61, 300, 250, 300)
			f.Sample()
			m.end(61)
			waitedFor(m, 30, 50_010)
		}, 170, 302},
		{"a small child comes and goes unseen", func(m procTable, _ *Family) { waitedFor(m, 2, 100) }, 170, 102},
		{"a large child comes and goes unseen", func(m procTable, _ *Family) { waitedFor(m, 2, 50_000) }, 170, unknown},
		{"the worker cannot be read", func(m procTable, _ *Family) { delete(m, "proc/61/smaps_rollup") }, 168, unknown},
		{"another program cannot be read, and shares nothing", func(m procTable, _ *Family) {
			m.set(process{pid: 62, parent: 61})
			m.hold(62, 30, 30, 30)
			delete(m, "proc/62/smaps_rollup")
		}, 168, 132},
		{"an excepted program does not count, but its child does", func(m procTable, f *Family) {
			f.Except(func(name string) bool { return name == "docker" })
			m.set(process{pid: 62, parent: 60, name: "docker", user: 500}, process{pid: 63, parent: 62, user: 7})
			m.hold(62, 30, 30, 30)
		}, 175, 102},
		{"nobody waits for the worker", func(m procTable, _ *Family) { m.end(61) }, unknown, unknown},
		{"nobody waits for a small helper", func(m procTable, f *Family) {
			m.set(process{pid: 62, parent: 60, user: 1, faults: 100})
			m.hold(62, 0, 0, 0)
			f.Sample()
			m.end(62)
		}, 169, 102},
		{"a stranger gets the worker's id", func(m procTable, _ *Family) {
			m.set(process{pid: 61, parent: 1, startedAt: 2, user: 1000})
			waitedFor(m, 28, 50_000)
		}, 168, 102},
		{"all have ended", func(m procTable, _ *Family) { m.end(60); m.end(61) }, unknown, unknown},
	} {
		m := newProcTable()
		m.set(master, worker)
		m.hold(60, 100, 50, 100)
		m.hold(61, 100, 50, 100)
		f := m.serverOf(61)
		tt.change(m, f)
		ticks, peakMiB := int64(unknown), int64(unknown)
		u, err := f.Usage()
		if err == nil {
			ticks = u.CPUNs() / int64(procfs.CPUTick)
		}
		if u.MaxRSSBytes != nil {
			peakMiB = *u.MaxRSSBytes >> 20
		}
		if ticks != tt.ticks || peakMiB != tt.peakMiB {
			t.Errorf("%s: %d ticks, a peak of %d MiB, %v; want %d and %d", tt.name, ticks, peakMiB, err, tt.ticks, tt.peakMiB)
		}
	}
}

func TestPeakAfterAReset(t *testing.T) {
	const flood = 1800 // MiB
	for _, tt := range []struct {
		name    string
		change  func(procTable, *Family)
		peakMiB int64
	}{
		{"nothing happens", func(procTable, *Family) {}, 102},
		{"it shrinks", func(m procTable, _ *Family) { m.hold(60, 50, 50, flood) }, 102},
		{"it grows", func(m procTable, _ *Family) { m.hold(60, 300, 300, flood) }, 302},
		{"it grows and shrinks", func(m procTable, f *Family) {
			m.hold(60, 300, 300, flood)
			f.Sample()
			m.hold(60, 100, 100, flood)
		}, 302},
		{"a new record between two looks", func(m procTable, _ *Family) { m.hold(60, 100, 100, 2000) }, 2002},
		{"a new worker has had its peak", func(m procTable, _ *Family) {
			m.set(process{pid: 61, parent: 60, name: "server"})
			m.hold(61, 10, 10, 50)
		}, 152},
	} {
		m := newProcTable()
		m.set(process{pid: 60, parent: 1, name: "server"})
		m.hold(60, 100, 100, flood)
		f := m.serverOf(60)
		f.Sample()
		f.ResetPeak()
		tt.change(m, f)
		if u, err := f.Usage(); err != nil || *u.MaxRSSBytes>>20 != tt.peakMiB {
			t.Errorf("%s: a peak of %d MiB, %v; want %d", tt.name, *u.MaxRSSBytes>>20, err, tt.peakMiB)
		}
	}
}

func TestSwitchesOfAFamily(t *testing.T) {
	m := newProcTable()
	// Each switch of a thread takes a tick, and every third is involuntary.
	thread := func(pid, tid int, n int64) {
		dir := fmt.Sprintf("proc/%d/task/%d/", pid, tid)
		m[dir+"status"] = &fstest.MapFile{Data: fmt.Appendf(nil, "Name:\tx\nvoluntary_ctxt_switches:\t%d\nnonvoluntary_ctxt_switches:\t%d\n", n-n/3, n/3)}
		m[dir+"schedstat"] = &fstest.MapFile{Data: fmt.Appendf(nil, "%d 5 5\n", n*int64(procfs.CPUTick))}
	}
	m.set(process{pid: 60, parent: 50, name: KeeperName}, process{pid: 61, parent: 60, name: "server", user: 500})
	f := m.serverOf(61)
	var mark Usage
	expect := func(what string, ticks int64, want string) {
		t.Helper()
		m.set(process{pid: 61, parent: 60, name: "server", user: ticks})
		now, err := f.Usage()
		got := "unknown"
		if d := now.Sub(mark); d.VoluntarySwitches != nil {
			got = fmt.Sprint(*d.VoluntarySwitches, *d.InvoluntarySwitches)
		}
		if mark = now; err != nil || got != want {
			t.Errorf("%s: %s, %v; want %s", what, got, err, want)
		}
	}
	expect("a kernel without the files", 500, "unknown")
	thread(60, 60, 3)
	thread(61, 61, 30)
	thread(61, 62, 30)
	expect("no baseline", 500, "unknown")
	thread(60, 60, 3000)
	thread(61, 62, 330)
	thread(61, 63, 30)
	expect("old and new threads, without the keeper", 830, "220 110")
	delete(m, "proc/61/task/62/status")
	thread(61, 63, 60)
	expect("an idle thread has ended", 860, "20 10")
	thread(61, 63, 90)
	expect("a busy thread came and went", 990, "unknown")
}
