package redis_test

import (
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/systems/internal/systemtest"
)

func TestServerTellsAboutItself(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startRedis(t, "slowlog-log-slower-than 0\nslowlog-max-len 5000\nuser blind on >pw +ping\nuser half on >pw +ping +info")
	admin, ctx := redisAdmin(t, s), t.Context()
	do(t, admin, "PING") // so that it is connected
	as := func(user string) *driver.Server { return &driver.Server{Addr: s.Addr, User: user, Password: "pw"} }
	answers := func(source driver.Source) driver.SelfReport {
		report, err := source.Ask(ctx)
		must(t, err)
		return report
	}
	// names returns the commands of the work of others, and those of the holdups.
	names := func(r driver.SelfReport) (both [2][]string) {
		both[0] = slices.Sorted(maps.Keys(r.Others))
		for _, h := range r.Holdups {
			if h.Kind == driver.HoldupCommand {
				both[1] = append(both[1], h.Command)
			}
		}
		return both
	}

	t.Run("our own loads are not those of others", func(t *testing.T) {
		for _, system := range []workload.System{workload.SystemRedis, redisStreams} {
			source := systemtest.SourceOf(t, system, &driver.Trial{}, s)
			answers(source)
			systemtest.MustRunOn(t, s, "", workload.Case{System: system})
			report := answers(source)
			delete(report.Others, "DEL") // of the streams, after the load
			report.Holdups = slices.DeleteFunc(report.Holdups, func(h driver.Holdup) bool { return h.Command == "DEL" })
			if diff := cmp.Diff([2][]string{}, names(report)); diff != "" || report.CPU == nil || report.MainThread == nil || report.Resident == 0 {
				t.Errorf("%s: %+v (-want +got):\n%s", system, report, diff)
			}
		}
	})
	t.Run("each holdup is told once", func(t *testing.T) {
		source := systemtest.SourceOf(t, workload.SystemRedis, &driver.Trial{}, s)
		answers(source)
		do(t, admin, "KEYS", "secret*")
		do(t, admin, "BGSAVE")
		report, others := answers(source), []string{"BGSAVE", "KEYS"}
		forked := slices.ContainsFunc(report.Holdups, func(h driver.Holdup) bool { return h.Kind == driver.HoldupFork && h.Length > 0 })
		if diff := cmp.Diff([][2][]string{{others, others}, {others, nil}}, [][2][]string{names(report), names(answers(source))}); diff != "" || !forked {
			t.Errorf("forked: %t (-want +got):\n%s", forked, diff)
		}
	})
	t.Run("a long log stays cheap and whole", func(t *testing.T) {
		source := systemtest.SourceOf(t, workload.SystemRedis, &driver.Trial{}, s)
		answers(source)
		const calls = 1000
		for range calls {
			do(t, admin, "EXISTS", "a")
		}
		report := answers(source)
		kept, err := admin.Do(ctx, "SLOWLOG", "LEN").Int()
		must(t, err)
		if n := len(report.Holdups); n == 0 || n > 32 || report.Others["EXISTS"].Calls != calls || kept < calls {
			t.Errorf("%d holdups, %+v, and %d entries are left", n, report.Others, kept)
		}
	})
	t.Run("a monitor comes and goes", func(t *testing.T) {
		source := systemtest.SourceOf(t, workload.SystemRedis, &driver.Trial{}, s)
		counts := []int{answers(source).Monitors}
		monitor, err := net.Dial("tcp", s.Addr)
		must(t, err)
		_, err = io.WriteString(monitor, "MONITOR\r\n")
		must(t, err)
		_, err = monitor.Read(make([]byte, 1))
		must(t, err)
		counts = append(counts, answers(source).Monitors, answers(source).Monitors)
		if diff := cmp.Diff([]int{0, 1, 1}, counts); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
		for monitor.Close(); answers(source).Monitors > 0; {
			role.Sleep(ctx, role.PollEvery)
		}
	})
	t.Run("missing rights", func(t *testing.T) {
		for _, user := range []string{"blind", "nobody"} {
			if _, err := systemtest.SourceOf(t, workload.SystemRedis, &driver.Trial{}, as(user)).Ask(ctx); !errors.Is(err, driver.ErrUnknown) {
				t.Errorf("%s: %v", user, err)
			}
		}
		source := systemtest.SourceOf(t, workload.SystemRedis, &driver.Trial{}, as("half"))
		denials := func() string { return infoField(t, admin, "errorstat_NOPERM") }
		answers(source)
		before := denials()
		do(t, admin, "KEYS", "*")
		if diff := cmp.Diff([2][]string{{"KEYS"}, nil}, names(answers(source))); diff != "" || denials() != before {
			t.Errorf("denials went from %s to %s (-want +got):\n%s", before, denials(), diff)
		}
	})
}

// A question that waited for its timeout would hold up the end of the trial.
func TestCancelledQuestionHangsUp(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer cancel()
		if conn, err := listener.Accept(); err == nil {
			defer conn.Close()
			_, _ = conn.Read(make([]byte, 1)) // the question has begun
			cancel()
			<-t.Context().Done()
		}
	}()
	silent := &driver.Server{Addr: listener.Addr().String(), IdleTimeout: time.Hour}
	if _, err := systemtest.SourceOf(t, workload.SystemRedis, &driver.Trial{}, silent).Ask(ctx); err == nil || errors.Is(err, driver.ErrUnknown) {
		t.Errorf("got %v, want an error after which the node is asked again", err)
	}
}
