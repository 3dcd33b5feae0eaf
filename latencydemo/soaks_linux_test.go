package main

import (
	"encoding/json"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"felix/internal/record/runrecord"
	"felix/internal/show/explained/episodetext"
	"felix/internal/small/optional"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/systems/redis/resp"
)

// TestSoaks runs sound servers and planted ones side by side for five minutes, and then one with a growing latency by itself.
func TestSoaks(t *testing.T) {
	racetest.Only(t, racetest.Soaks)
	env, command := plantEnvironment(t), racetest.Command(t, "latencydemo")
	soak := func(t *testing.T, args ...string) (r *runrecord.Record) {
		cmd := exec.CommandContext(t.Context(), command, append([]string{"--rate", "500", "--duration", "5m", "--awake", "off", "--json", "-"}, args...)...)
		var talk strings.Builder
		cmd.Env, cmd.Stderr = append(slices.Clone(env), racetest.OwnLock(t.TempDir())), &talk
		out, runErr := cmd.Output()
		if err := json.Unmarshal(out, &r); err != nil || r.Growth == nil {
			t.Fatalf("%v, %v\n%s", runErr, err, &talk)
		}
		t.Logf("memory %s\n%s", episodetext.Memory(r), episodetext.Latency(r))
		return r
	}
	planted := func(t *testing.T, mistake string) *runrecord.Record {
		return soak(t, "--system", "redis", "--serve", "env PLANTED_MISTAKE="+mistake+" planted-server --port {port}")
	}
	var runs sync.WaitGroup // unlike t.Parallel, this is not limited to the number of CPUs
	run := func(name string, test func(*testing.T)) { runs.Go(func() { t.Run(name, test) }) }

	for _, system := range []string{"felix", "nats", "redis-streams", "kafka"} {
		run(system, func(t *testing.T) {
			args := []string{"--system", system}
			if system == "kafka" { // it starts beside all the others
				args = append(args, "--ready-timeout", "5m")
			}
			if r := soak(t, args...); r.Growth.Memory.Slope == nil || drifts(r, runrecord.DriftServerMemory) {
				t.Errorf("got %+v, want memory that is judged, and no leak", r.Growth.Memory)
			}
		})
	}
	run("slow-leak", func(t *testing.T) {
		if r := planted(t, "slow-leak"); !drifts(r, runrecord.DriftServerMemory) {
			t.Error("the leak is not named")
		}
	})
	run("long-pause", func(t *testing.T) {
		r := planted(t, "long-pause")
		period := time.Duration(optional.OrZero(r.EpisodeTotals).PeriodNs)
		t.Logf("%d episodes, every %v", r.EpisodeCount(), period)
		stopped := func(e runrecord.Episode) bool { return e.Cause == runrecord.EpisodeServerStopped }
		if period.Round(time.Second) != 5*time.Second || !slices.ContainsFunc(r.Episodes, stopped) {
			skipIfCrowded(t, r)
			t.Errorf("the pause is not named: %+v", r.Episodes)
		}
	})
	run("a group that never acks", func(t *testing.T) {
		server := servertest.Start(t, "redis", servertest.Options{NoTLS: true, NoLogin: true})
		go readWithoutAcks(t, redisClient(t, server))
		r := soak(t, "--system", "redis-streams", "--broker", server.URL, "--system-set", "maxlen=10000", "--rate", "10000", "--duration", "35s")
		if !drifts(r, runrecord.DriftServerMemory) {
			skipIfCrowded(t, r) // the leak grows with the rate that the machine carries
			t.Error("the leak is not named")
		}
	})
	runs.Wait()

	// Beside the others, each latency falls by far more while Kafka's JVM warms up than this one rises.
	t.Run("aging", func(t *testing.T) {
		if r := planted(t, "aging"); !drifts(r, runrecord.DriftLatency) {
			skipIfCrowded(t, r)
			t.Error("the growing latency is not named")
		}
	})
}

func drifts(r *runrecord.Record, of runrecord.DriftOf) bool {
	return slices.ContainsFunc(r.Drift, func(d runrecord.Drift) bool { return d.Of == of })
}

// skipIfCrowded skips a test of time if more has run beside it than the other soaks.
func skipIfCrowded(t *testing.T, r *runrecord.Record) {
	const crowded = 0.75
	if optional.OrZero(optional.OrZero(r.Host.Noise).OthersCPU) > crowded {
		racetest.Disturbed(t, "other programs took nearly all of the CPU time")
	}
}

// readWithoutAcks joins the first stream that appears, until the test ends.
func readWithoutAcks(t *testing.T, client *resp.Client) {
	const group = "forgetful"
	turns := time.NewTicker(100 * time.Millisecond) // each read then takes many entries
	defer turns.Stop()
	for ctx := t.Context(); ctx.Err() == nil; <-turns.C {
		for _, key := range client.Do(ctx, "KEYS", "*").Items {
			for err := client.Do(ctx, "XGROUP", "CREATE", key.Text, group, "$").Err; err == nil; <-turns.C {
				err = client.Do(ctx, "XREADGROUP", "GROUP", group, "one", "BLOCK", "0", "STREAMS", key.Text, ">").Err
			}
		}
	}
}
