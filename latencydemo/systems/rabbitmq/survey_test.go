package rabbitmq

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	amqp "github.com/rabbitmq/amqp091-go"

	"felix/latencydemo/driver"
)

func TestTopicMatchesAsARegexpDoes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	draw := func(words ...string) (dotted string) {
		for range random.IntN(5) {
			dotted += "." + words[random.IntN(len(words))]
		}
		return dotted
	}
	toRegexp := strings.NewReplacer(".#", `(\.\w)*`, ".*", `\.\w`, ".", `\.`)
	for range 2000 {
		pattern, key := draw("a", "b", "*", "#"), draw("a", "b")
		want := regexp.MustCompile("^" + toRegexp.Replace(pattern) + "$").MatchString(key)
		if got := topicMatches(strings.TrimPrefix(pattern, "."), strings.TrimPrefix(key, ".")); got != want {
			t.Errorf("topicMatches(%q, %q) = %t, want %t", pattern, key, got, want)
		}
	}
}

func TestOnlyANewAlarmIsHarm(t *testing.T) {
	var w nodeWatch
	var got [][2]int64
	for _, on := range []bool{true, true, false, true, false} {
		r := w.withAlarm(driver.Room{Free: 9}, on)
		got = append(got, [2]int64{r.Free, r.Overflowed})
	}
	if diff := cmp.Diff([][2]int64{{0, 0}, {0, 0}, {9, 0}, {0, 1}, {9, 1}}, got); diff != "" {
		t.Errorf("free and overflowed (-want +got)\n%s", diff)
	}
}

// The mean size of the messages made room when a consumer had taken the small ones, and so did a size that nobody had told.
func TestOnlyWeighedBytesAreRoom(t *testing.T) {
	uneven := driver.Known(weight{messages: 100, bytes: 90_000})
	for name, tt := range map[string]struct {
		q    reachedQueue
		want int64
	}{
		"unchanged":        {reachedQueue{weight: uneven, first: amqp.Queue{Messages: 100}, now: amqp.Queue{Messages: 100}}, 10_000},
		"the load follows": {reachedQueue{weight: uneven, first: amqp.Queue{Messages: 100}, now: amqp.Queue{Messages: 110}}, 9000},
		"some are taken":   {reachedQueue{weight: uneven, first: amqp.Queue{Messages: 100, Consumers: 1}, now: amqp.Queue{Messages: 10}}, 9000},
		"all are taken":    {reachedQueue{weight: uneven, first: amqp.Queue{Messages: 100, Consumers: 1}}, 100_000},
		"only the load's":  {reachedQueue{now: amqp.Queue{Messages: 10}}, 99_000},
		"of unknown size":  {reachedQueue{unweighed: "nobody tells", first: amqp.Queue{Messages: 1}, now: amqp.Queue{Messages: 1}}, 0},
	} {
		tt.q.Arguments = table{maxLengthBytes: "100000"}
		var got []int64
		for _, r := range tt.q.rooms(&driver.Case{Payload: 100}) {
			got = append(got, r.Free)
		}
		if diff := cmp.Diff([]int64{tt.want}, got); diff != "" {
			t.Errorf("%s: bytes free (-want +got)\n%s", name, diff)
		}
	}
}

func TestShortTTLIsADoubt(t *testing.T) {
	for _, tt := range []struct {
		ms                string
		consumers, doubts int
	}{{"60000", 1, 1}, {"60000", 0, 0}, {"86400000", 1, 0}, {"", 1, 0}} {
		q := reachedQueue{declaration: declaration{Policy: table{messageTTL: tt.ms}}}
		q.first.Consumers = tt.consumers
		v := survey{trial: &driver.Trial{}}
		v.doubtExpiry(&q)
		if diff := cmp.Diff(tt.doubts, len(v.always.Doubts)); diff != "" {
			t.Errorf("%+v (-want +got)\n%s", tt, diff)
		}
	}
}
