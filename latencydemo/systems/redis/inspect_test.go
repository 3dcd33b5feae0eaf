package redis

import "testing"

// A limit counts as told only if the server has told all of it. An absent one must not pass for "no limit".
func TestAbsentLimitIsNotTold(t *testing.T) {
	for value, want := range map[string]bool{
		"normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60": true,
		"pubsub 0 0 0": true, "": false, "normal 0 0 0": false, "pubsub": false, "pubsub 0": false, "pubsub a b c": false,
	} {
		if _, told := pubSubLimitIn(value); told != want {
			t.Errorf("%q: told is %t", value, told)
		}
	}
}
