package casekey_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/casekey"
)

func TestFiltersAreThoseOfOnly(t *testing.T) {
	key := casekey.ParseKey("payload=4096 batch=1 fanout=10 load=closed acks=per_message link=rtt=20ms,loss=1% env.GOGC=10")
	want := map[string]bool{
		"payload=4KiB": true, "fanout=1,10": true, "fanout=1,100": false, "payload=1KiB,4KiB fanout=10": true,
		"streams=1": true, "streams=2": false, "sub_conns=10": true, "sub_conns=1": false, "arrival=constant": false,
		"env.GOGC=10,100": true, "env.GOGC=100": false, "link=rtt=20ms,loss=1%": true, "link=rtt=20ms": false, "fanout": false,
	}
	got := map[string]bool{}
	for text := range want {
		filters := strings.Fields(text)
		got[text] = key.WithDefaults(filters).Passes(filters)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
