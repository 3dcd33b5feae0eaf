package survey

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// This file has the list of the configurations under which an ack proves that nobody needs a message any more. Servers keep gaining
// features, so it names what is understood and not what is dangerous. docs/reference/servers-in-use.md tells it to users.

// shape holds the fields that may be set in a JSON object, or in each object of an array. Any other field must be zero.
type shape map[string]field

// field is an entry of a shape. Its zero value admits anything.
type field struct {
	values []string // in JSON; if there are any, the field must have one of them or be zero
	parts  shape    // if it is not nil, the field must have that shape
}

func oneOf(values ...string) field { return field{values: values} }

var (
	transformShape = shape{"src": {}, "dest": {}}
	sourceShape    = shape{
		"name": {}, "opt_start_seq": {}, "opt_start_time": {}, "filter_subject": {},
		"subject_transforms": {parts: transformShape}, "external": {parts: shape{"api": {}, "deliver": {}}},
	}
	streamShape = shape{
		"name": {}, "description": {}, "metadata": {}, "subjects": {}, "first_seq": {}, "no_ack": {}, "duplicate_window": {},
		"deny_delete": {}, "deny_purge": {}, "allow_direct": {}, "mirror_direct": {},

		"retention": oneOf(`"limits"`, `"interest"`, `"workqueue"`), "discard": oneOf(`"old"`, `"new"`), "discard_new_per_subject": {},
		"max_msgs": {}, "max_bytes": {}, "max_age": {}, "max_msgs_per_subject": {}, "max_msg_size": {}, "max_consumers": {},
		"consumer_limits": {parts: shape{"inactive_threshold": {}, "max_ack_pending": {}}},

		"storage": oneOf(`"file"`, `"memory"`), "compression": oneOf(`"none"`, `"s2"`), "persist_mode": oneOf(`"default"`),
		"num_replicas": {}, "placement": {parts: shape{"cluster": {}, "tags": {}}},

		"mirror": {parts: sourceShape}, "sources": {parts: sourceShape}, "subject_transform": {parts: transformShape},
		"republish": {parts: shape{"src": {}, "dest": {}, "headers_only": {}}},
	}
	consumerShape = shape{
		"name": {}, "durable_name": {}, "description": {}, "metadata": {}, "num_replicas": {}, "mem_storage": {},
		"inactive_threshold": {}, "sample_freq": {},

		"deliver_policy": oneOf(`"all"`, `"new"`, `"by_start_sequence"`, `"by_start_time"`), "opt_start_seq": {}, "opt_start_time": {},
		"filter_subject": {}, "filter_subjects": {},

		"ack_policy": oneOf(`"explicit"`, `"all"`), "ack_wait": {}, "backoff": {}, "max_ack_pending": {},
		"max_deliver": oneOf("-1"), // the ack floor passes a message that has used up a limit

		"replay_policy": oneOf(`"instant"`, `"original"`), "rate_limit_bps": {}, "pause_until": {}, "priority_policy": oneOf(`"none"`),
		"max_waiting": {}, "max_batch": {}, "max_expires": {}, "max_bytes": {},
		"deliver_subject": {}, "deliver_group": {}, "flow_control": {}, "idle_heartbeat": {},
	}
)

// rawObject is a JSON object as the server has sent it. The library's types drop the fields that they do not know.
type rawObject map[string]json.RawMessage

// offList names the first field of an object that is off the list, or returns "". It adds the value only where the list has others,
// since that of an unknown field may be a secret.
func (s shape) offList(object rawObject) string {
	for _, name := range slices.Sorted(maps.Keys(object)) {
		value := object[name]
		switch f, listed := s[name]; {
		case isZero(value):
		case !listed:
			return name
		case !f.admits(value):
			return name + ": " + strings.Trim(string(value), `"`)
		case f.parts != nil:
			parts, areObjects := objectsIn(value)
			if !areObjects {
				return name
			}
			for _, part := range parts {
				if inner := f.parts.offList(part); inner != "" {
					return name + "." + inner
				}
			}
		}
	}
	return ""
}

func (f field) admits(value json.RawMessage) bool {
	return f.values == nil || slices.Contains(f.values, string(value))
}

// objectsIn returns the objects of an array, or the one that value is.
func objectsIn(value json.RawMessage) (objects []rawObject, ok bool) {
	var one rawObject
	if json.Unmarshal(value, &one) == nil {
		return []rawObject{one}, true
	}
	return objects, json.Unmarshal(value, &objects) == nil
}

// isZero reports whether a value is what Go writes for a field that is not set.
func isZero(value json.RawMessage) bool {
	var (
		object rawObject
		array  []json.RawMessage
		moment time.Time
	)
	switch {
	case slices.Contains([]string{"null", "false", "0", `""`}, string(value)):
		return true
	case json.Unmarshal(value, &object) == nil:
		return shape{}.offList(object) == ""
	case json.Unmarshal(value, &array) == nil:
		return len(array) == 0
	}
	return json.Unmarshal(value, &moment) == nil && moment.IsZero()
}

// decodeConfig fills one of the library's configurations, and returns the result of offList. It leaves out each value that the list
// does not have, since the library fails at one that it does not know.
func decodeConfig[Config any](s shape, object rawObject, config *Config) (offList string, _ error) {
	offList = s.offList(object)
	maps.DeleteFunc(object, func(name string, value json.RawMessage) bool { return !s[name].admits(value) })
	known, err := json.Marshal(object)
	if err != nil {
		return offList, err
	}
	return offList, json.Unmarshal(known, config)
}

// whyOffList completes "because" for the result of offList, unless that is "".
func whyOffList(kind, name, offList string) string {
	if offList == "" {
		return ""
	}
	return fmt.Sprintf("%s %s has %s, which the bench does not know to be safe", kind, name, offList)
}

// describedStream is the server's answer about a stream.
type describedStream struct {
	jetstream.StreamInfo
	offList string // why its configuration is, or ""
}

func (d *describedStream) UnmarshalJSON(data []byte) error {
	answer := struct {
		*jetstream.StreamInfo
		Config rawObject `json:"config"`
	}{StreamInfo: &d.StreamInfo}
	if err := json.Unmarshal(data, &answer); err != nil {
		return err
	}
	offList, err := decodeConfig(streamShape, answer.Config, &d.Config)
	d.offList = whyOffList("stream", d.Config.Name, offList)
	return err
}

// describedConsumer is the server's answer about a consumer.
type describedConsumer struct {
	jetstream.ConsumerInfo
	offList string // why its configuration or its state is, or ""
}

func (d *describedConsumer) UnmarshalJSON(data []byte) error {
	answer := struct {
		*jetstream.ConsumerInfo
		Config rawObject `json:"config"`
	}{ConsumerInfo: &d.ConsumerInfo}
	if err := json.Unmarshal(data, &answer); err != nil {
		return err
	}
	offList, err := decodeConfig(consumerShape, answer.Config, &d.Config)
	if offList == "" && d.NumRedelivered > d.NumAckPending { // it has given up on them under an earlier max_deliver
		offList = "num_redelivered above num_ack_pending"
	}
	d.offList = whyOffList("consumer", d.Name, offList)
	return err
}
