package kafka

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// chosen returns the partitions of a publisher's first messages of 1 KiB, among 100.
func chosen(t *testing.T, settings string, seed uint64, publisher, messages int) (partitions []int32) {
	c := caseWith(t, settings)
	c.Partitions = 100
	trial := trialOf(t, c)
	trial.Seed = seed
	config, err := parseProducer(trial)
	must(t, err)
	chooser := newStickyChooser(trial, config, publisher)
	for range messages {
		partitions = append(partitions, chooser.next(0, 1024))
		chooser.next(1, 1024) // has bytes of its own
	}
	return partitions
}

// Four publishers of 100 messages once used the first tenth of the partitions, which all belong to one member of four.
func TestPartitionsAreDrawnAtRandom(t *testing.T) {
	var byMember [4]int
	for publisher := range 4 {
		for _, partition := range chosen(t, "", 1, publisher, 100) {
			byMember[partition/25]++
		}
	}
	if slices.Contains(byMember[:], 0) {
		t.Errorf("the members get %v messages", byMember)
	}
	first := chosen(t, "", 1, 0, 100)
	if !slices.Equal(first, chosen(t, "", 1, 0, 100)) || slices.Equal(first, chosen(t, "", 2, 0, 100)) || slices.Equal(first, chosen(t, "", 1, 1, 100)) {
		t.Error("want the same partitions for the same seed and publisher only")
	}
	for settings, stay := range map[string]int{"": 16, "batch_size=64KiB": 64} {
		draws := map[int32]bool{}
		for run := range slices.Chunk(chosen(t, settings, 1, 0, 2000*stay), stay) {
			if draws[run[0]] = true; slices.Min(run) != slices.Max(run) {
				t.Fatalf("%q: partitions %v, want one for %d messages", settings, run, stay)
			}
		}
		if len(draws) != 100 {
			t.Errorf("%q: %d partitions are used, want all", settings, len(draws))
		}
	}
}

// With one partition, no limit was once taken for a limit of 8 EiB.
func TestRetentionOfATopic(t *testing.T) {
	for _, tt := range []struct {
		bytes      string
		partitions int
		drops      bool
	}{{"-1", 1, false}, {"-1", 3, false}, {"9223372036854775807", 1, false}, {"1048576", 1, true}} {
		c := caseWith(t, "")
		c.Partitions = tt.partitions
		trial := trialOf(t, c)
		addTopicFacts(trial.Set, trial, kadm.ResourceConfigs{{Configs: []kadm.Config{{Key: "retention.bytes", Value: &tt.bytes}}}})
		if retentionDrops(trial) != tt.drops {
			t.Errorf("%+v: max_bytes=%s", tt, trial.Set[setMaxBytes])
		}
	}
}
