package kafka

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

var allFaults = flag.Bool("all-faults", false, "run every fault, and compare the counts with Apache's console consumer")

func TestClusterFaults(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	c := startThreeNodes(t)
	run := func(name string, test func(*testing.T)) {
		t.Run(name, func(t *testing.T) {
			c.heal(t)
			test(t)
		})
	}
	run("one seed is not the server", func(t *testing.T) {
		trialtest.MustFindNodes(t, trialtest.Run(t, caseWith(t, ""), func(s *runplan.Spec) { c.at(s, 2, "") }), 3)
	})
	run("read denied", c.testReadDenied)
	run("follower killed", func(t *testing.T) { c.testFollowerKilled(t, "acks=1") })
	run("leader killed before its follower has all", c.testLeaderKilledEarly)
	run("only seed frozen", c.testSeedFrozen)
	if *allFaults {
		run("follower killed, no acks", func(t *testing.T) { c.testFollowerKilled(t, "") })
		run("leader killed", func(t *testing.T) { c.testLeaderFails(t, syscall.SIGKILL) })
		run("leader frozen", func(t *testing.T) { c.testLeaderFails(t, syscall.SIGSTOP) })
	}
	run("coordinator killed", c.testCoordinatorKilled)
}

// withFault runs 1000 messages a second through a seed, and calls fault after 2 s. The run must not blame the server.
func (c *threeNodes) withFault(
	t *testing.T, load driver.Case, seed int32, topic string, fault func(), edits ...func(*runplan.Spec),
) *runrecord.Record {
	t.Helper()
	due, done := filepath.Join(t.TempDir(), "due"), filepath.Join(t.TempDir(), "done")
	must(t, errors.Join(syscall.Mkfifo(due, 0o600), syscall.Mkfifo(done, 0o600)))
	go func() {
		_, _ = os.ReadFile(due) // ends when the command has closed it
		fault()
		_ = os.WriteFile(done, nil, 0o600) // or the command does not end
	}()
	load.Rate, load.Fault = 1000, workload.Fault{At: 2 * time.Second, Run: fmt.Sprintf(": >'%s'; cat '%s'", due, done)}
	r := trialtest.Run(t, load, func(s *runplan.Spec) {
		s.Sizes.Total, s.Sizes.IdleTimeout = 0, 0
		s.Progress = func(p runplan.Progress) { c.published.Store(p.Published) }
		c.at(s, seed, topic)
		for _, edit := range edits {
			edit(s)
		}
	})
	ofMessages := func(reason string) bool {
		return strings.HasPrefix(reason, "not-") || strings.Contains(reason, " 0.0: ")
	}
	if slices.ContainsFunc(r.Reasons, ofMessages) || r.Fault == nil || r.Fault.DeliveryStop == nil {
		t.Fatalf("reasons %q, warnings %q", r.Reasons, r.Warnings)
	}
	n := r.Counts
	t.Logf("expected %d, delivered %d, lost %d%s, doubled %d; delivery stopped for %v %s", n.Expected, n.Delivered, n.Lost,
		n.FinalRead.Suffix(), n.Duplicate, time.Duration(r.Fault.DeliveryStop.Ns), r.Fault.DeliveryStop.ClientTimeout)
	return r
}

// awaitPublished returns when the running trial has published n more messages.
func (c *threeNodes) awaitPublished(t *testing.T, n int64) {
	goal := c.published.Load() + n
	eventually(t, "more is published", func(context.Context) bool { return c.published.Load() >= goal })
}

// Node 2 leads a partition whose follower is dead, and hands out none of its messages until it has noticed that.
func (c *threeNodes) testFollowerKilled(t *testing.T, settings string) {
	topic := c.createTopic(t, []int32{1, 2}, []int32{2, 3})
	load := caseWith(t, settings)
	if load.Partitions = 2; settings == "" {
		load.Acks = driver.AcksNone
	}
	r := c.withFault(t, load, 1, topic, c.nodes[3].kill)
	trialtest.MustBeComplete(t, r)
	// Of the 9 s of a broker's session, up to 2 s have passed since its last heartbeat.
	if stop := time.Duration(r.Fault.DeliveryStop.Ns); stop < 5*time.Second {
		t.Errorf("delivery stopped for %v: want the outage of the partition", stop)
	}
	c.mustHoldTheDelivered(t, topic, r)
}

func (c *threeNodes) testReadDenied(t *testing.T) {
	topic, admin := c.createTopic(t, []int32{1, 2}), c.admin(t)
	const alice = "User:alice"
	_, err := admin.CreateACLs(t.Context(), kadm.NewACLs().Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).
		Allow(alice).Operations(kadm.OpAll))
	must(t, err)
	denial := kadm.NewACLs().Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Deny(alice).DenyHosts("*").Operations(kadm.OpRead)
	r := c.withFault(t, caseWith(t, ""), 1, topic, func() {
		_, denyErr := admin.CreateACLs(t.Context(), denial)
		eventually(t, "a final read is denied", func(ctx context.Context) bool {
			server := &driver.Server{Addr: c.nodes[1].login, User: "alice", Password: "of-alice", Streams: []string{topic}}
			err := system{}.ReadBack(ctx, trialOf(t, caseWith(t, "")), server, driver.Reading{Found: func(int, []byte) {}})
			return errors.Is(err, driver.ErrUnknown)
		})
		c.awaitPublished(t, 2000)
		if _, err := admin.DeleteACLs(t.Context(), denial); err != nil || denyErr != nil {
			t.Error(denyErr, err)
		}
	}, func(s *runplan.Spec) { s.External.Addr, s.Login.Token = c.nodes[1].login, "alice:of-alice" })
	trialtest.MustBeComplete(t, r)
	if stop := time.Duration(r.Fault.DeliveryStop.Ns); stop < time.Second || r.Counts.Duplicate > 0 {
		t.Errorf("delivery stopped for %v, with %d duplicates", stop, r.Counts.Duplicate)
	}
	c.mustHoldTheDelivered(t, topic, r)
}

func (c *threeNodes) signal(t *testing.T, node int32, signal syscall.Signal) {
	if err := syscall.Kill(c.nodes[node].process.PID, signal); err != nil {
		t.Error(err)
	}
}

// The followers stand still for the last second of the leader, which with acks=1 goes on acknowledging.
func (c *threeNodes) testLeaderKilledEarly(t *testing.T) {
	topic := c.createTopic(t, []int32{3, 1, 2})
	r := c.withFault(t, caseWith(t, "acks=1"), 1, topic, func() {
		c.signal(t, 1, syscall.SIGSTOP)
		c.signal(t, 2, syscall.SIGSTOP)
		c.awaitPublished(t, 1000)
		c.nodes[3].kill()
		c.signal(t, 1, syscall.SIGCONT)
		c.signal(t, 2, syscall.SIGCONT)
	})
	if n := r.Counts; n.Lost <= 0 || n.FinalRead == nil || *n.FinalRead != (runrecord.FinalRead{}) || !r.Fault.MayLose {
		t.Errorf("%d lost, final read %+v, guarantee %v: want a loss that was looked for, and is allowed", n.Lost, n.FinalRead, r.Promise)
	}
	c.mustHoldTheDelivered(t, topic, r)
}

func (c *threeNodes) testLeaderFails(t *testing.T, signal syscall.Signal) {
	topic := c.createTopic(t, []int32{3, 1, 2})
	defer c.nodes[3].kill()
	r := c.withFault(t, caseWith(t, ""), 1, topic, func() { c.signal(t, 3, signal) })
	if trialtest.MustBeComplete(t, r); r.Fault.MayLose {
		t.Errorf("%v allows losses", r.Promise)
	}
	c.nodes[3].kill()
	c.mustHoldTheDelivered(t, topic, r)
}

// Each node leads a partition of the trial's own topic. The others must delete it.
func (c *threeNodes) testSeedFrozen(t *testing.T) {
	load := caseWith(t, "replicas=3")
	load.Partitions = 3
	defer c.nodes[3].kill()
	r := c.withFault(t, load, 3, "", func() { c.signal(t, 3, syscall.SIGSTOP) })
	trialtest.MustBeComplete(t, r)
	// A busy machine may elect so slowly that no timeout is near the end.
	stop := r.Fault.DeliveryStop
	if wait := time.Duration(stop.Ns); wait < 9*time.Second || wait < 11*time.Second && stop.ClientTimeout == "" {
		t.Errorf("delivery stopped for %v, until %q: want the 10 s of a request", wait, stop.ClientTimeout)
	}
	c.nodes[3].kill()
	admin := c.admin(t)
	eventually(t, "the topic is gone", func(ctx context.Context) bool {
		topics, err := admin.ListTopics(ctx)
		return err == nil && !slices.ContainsFunc(topics.Names(), func(name string) bool { return strings.HasPrefix(name, ownPrefix) })
	})
}

func (c *threeNodes) testCoordinatorKilled(t *testing.T) {
	topic, admin := c.createTopic(t, []int32{1, 2, 3}, []int32{2, 3, 1}), c.admin(t)
	eventually(t, "groups have a coordinator", func(ctx context.Context) bool { return admin.FindGroupCoordinators(ctx, "any").Ok() })
	load := caseWith(t, "")
	load.Partitions, load.GroupSize = 2, 2
	r := c.withFault(t, load, 1, topic, func() {
		groups, err := admin.ListGroups(t.Context())
		if len(groups) != 1 {
			t.Errorf("groups %v, %v; want the trial's", groups, err)
			return
		}
		c.nodes[groups.Sorted()[0].Coordinator].kill()
	})
	trialtest.MustBeComplete(t, r)
	if groups, err := c.admin(t).ListGroups(t.Context()); err != nil || len(groups) > 0 {
		t.Errorf("groups %v are left, %v; warnings %q", groups, err, r.Warnings)
	}
}

// mustHoldTheDelivered compares the counts of a run with what Apache's console consumer reads, if -all-faults is given.
func (c *threeNodes) mustHoldTheDelivered(t *testing.T, topic string, r *runrecord.Record) {
	if !*allFaults {
		return
	}
	in, err := findInstallation()
	must(t, err)
	ends, err := c.admin(t).ListEndOffsets(t.Context(), topic)
	must(t, errors.Join(err, ends.Error()))

	const separator = "--end of a message--"
	copies := map[uint64]int64{}
	for partition, end := range ends[topic] {
		cmd := exec.CommandContext(t.Context(), in.java, "-cp", filepath.Join(in.libs, "*"), "-XX:TieredStopAtLevel=1",
			"org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", c.nodes[1].addr, "--topic", topic,
			"--partition", strconv.Itoa(int(partition)), "--offset", "earliest", "--max-messages", strconv.FormatInt(end.Offset, 10),
			"--timeout-ms", "120000", "--formatter-property", "line.separator="+separator,
			"--command-property", "enable.auto.commit=false")
		output, err := cmd.Output()
		must(t, err)
		for payload := range bytes.SplitSeq(output, []byte(separator)) {
			if stamp, err := stamped.ParseStamp(payload); err == nil && stamp.Phase == stamped.PhaseMeasure {
				copies[stamp.Seq]++
			}
		}
	}
	var doubled int64
	for _, n := range copies {
		doubled += n - 1
	}
	n, read := r.Counts, int64(len(copies))
	t.Logf("the console consumer reads %d, and %d doubled", read, doubled)
	if read != n.Delivered || n.Expected-read != n.Lost || doubled != n.Duplicate {
		t.Errorf("the counts differ")
	}
}
