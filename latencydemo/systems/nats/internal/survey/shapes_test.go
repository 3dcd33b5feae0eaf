package survey

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// unlistedFields returns the JSON names of the fields of a struct, at any depth, that a shape lacks.
func unlistedFields(of reflect.Type, s shape) (names []string) {
	for of.Kind() == reflect.Pointer || of.Kind() == reflect.Slice {
		of = of.Elem()
	}
	if of.Kind() != reflect.Struct || of.PkgPath() == "time" {
		return nil
	}
	for f := range of.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if entry, listed := s[name]; listed {
			for _, inner := range unlistedFields(f.Type, entry.parts) {
				names = append(names, name+"."+inner)
			}
		} else if name != "-" && f.IsExported() {
			names = append(names, name)
		}
	}
	return names
}

// If this fails, find out whether the new field lets anybody need a message that all consumers have acknowledged. If it does not, add
// it to the list, to TestOnlyListedShapesCountAsRead and to the manual. Otherwise add it here.
func TestEveryFieldOfTheLibraryIsOnTheListOrKnownToBeOffIt(t *testing.T) {
	offStream := []string{
		"allow_msg_schedules",                                                 // the scheduler is a reader that no list shows
		"allow_rollup_hdrs", "allow_msg_counter", "subject_delete_marker_ttl", // the messages are a state, as in a bucket
		"allow_msg_ttl",                       // a message can ask to be kept
		"mirror.consumer", "sources.consumer", // the position is that of a consumer without acks of its own
		"allow_atomic", "allow_batched", "sealed", "template_owner", // no test covers them
	}
	offConsumer := []string{
		"headers_only",                        // the reader may come back for the payload
		"priority_groups", "priority_timeout", // no test covers them
	}
	for _, tt := range []struct {
		config reflect.Type
		shape  shape
		off    []string
	}{
		{reflect.TypeFor[jetstream.StreamConfig](), streamShape, offStream},
		{reflect.TypeFor[nats.StreamConfig](), streamShape, offStream},
		{reflect.TypeFor[jetstream.ConsumerConfig](), consumerShape, offConsumer},
		{reflect.TypeFor[nats.ConsumerConfig](), consumerShape, offConsumer},
	} {
		unlisted := unlistedFields(tt.config, tt.shape)
		undecided := slices.DeleteFunc(slices.Clone(unlisted), func(name string) bool { return slices.Contains(tt.off, name) })
		if len(undecided) > 0 {
			t.Errorf("%v: %q are neither on the list nor known to be off it", tt.config, undecided)
		}
	}
}

func TestNewFieldsOfAStructAreFound(t *testing.T) {
	type nextYears struct {
		Name    string `json:"name"`
		Replay  bool   `json:"replay,omitempty"`
		Sources []*struct {
			Name string `json:"name"`
			Lazy bool   `json:"lazy"`
		} `json:"sources"`
	}
	if diff := cmp.Diff([]string{"replay", "sources.lazy"}, unlistedFields(reflect.TypeFor[nextYears](), streamShape)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// The library fails at a value that it does not know, after which a load of core NATS went on unwatched.
func TestAnswersAreReadAsRawFields(t *testing.T) {
	for config, want := range map[string]string{
		`"metadata": {"anything": "goes"}, "max_consumers": -1`:          "",
		`"a": 0, "b": false, "c": "", "d": null, "e": [], "f": {"g": 0}`: "",
		`"since": "0001-01-01T00:00:00Z"`:                                "",
		`"since": "2020-01-01T00:00:00Z"`:                                "since",
		`"next": -1`:                                                     "next",
		`"next": [0]`:                                                    "next",
		`"next": {"key": "a secret"}`:                                    "next",
		`"compression": "zstd"`:                                          "compression: zstd",
		`"retention": "forever"`:                                         "retention: forever",
		`"sources": [{"name": "b"}, {"name": "c", "subject_transforms": [{"next": true}]}]`: "sources.subject_transforms.next",
	} {
		var got describedStream
		err := json.Unmarshal([]byte(`{"state": {"messages": 3}, "config": {"name": "a", "max_msgs": 5, `+config+`}}`), &got)
		if diff := cmp.Diff(whyOffList("stream", "a", want), got.offList); diff != "" || err != nil || got.Config.MaxMsgs != 5 || got.State.Msgs != 3 {
			t.Errorf("%s: %v, %+v (-want +got):\n%s", config, err, got, diff)
		}
	}
}

func TestUnknownFieldIsFoundAtAnyDepth(t *testing.T) {
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		values, zeros := []string{"0", "false", `""`, "null", "[]", `{"a":{}}`, "1", "true", `"0"`, "[{}]", `{"a":{"b":0.5}}`}, 6
		drawn := random.IntN(len(values))
		object := `{"next":` + values[drawn] + `}`
		var outer []string
		for s := streamShape; ; {
			names := slices.Sorted(maps.Keys(s))
			names = slices.DeleteFunc(names, func(name string) bool { return s[name].parts == nil })
			if len(names) == 0 || random.IntN(4) == 0 {
				break
			}
			name := names[random.IntN(len(names))]
			outer, s = append(outer, name), s[name].parts
		}
		for _, name := range slices.Backward(outer) {
			object = fmt.Sprintf([]string{`{%q:%s}`, `{%q:[{},%s]}`}[random.IntN(2)], name, object)
		}
		want := strings.Join(append(outer, "next"), ".")
		if drawn < zeros {
			want = ""
		}
		var raw rawObject
		err := json.Unmarshal([]byte(object), &raw)
		if diff := cmp.Diff(want, streamShape.offList(raw)); diff != "" || err != nil {
			t.Errorf("%s: %v (-want +got):\n%s", object, err, diff)
		}
	}
}
