package main

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
)

// A path that brokerd token accepts allows its flag's action on what it names, and no other action.
func TestAcceptedPathsAllowTheirAction(t *testing.T) {
	flags := []string{broker.ActionPublish: "--publish", broker.ActionSubscribe: "--subscribe",
		broker.ActionCacheRead: "--cache-read", broker.ActionCacheWrite: "--cache-write"}
	words := []string{"a", "a", "a", "*", "*", "a*", ""}
	scope := broker.Scope{Tenant: "a", Namespace: "a", Stream: "a"}
	random := rand.New(rand.NewPCG(1, 1))
	accepted := map[string]bool{}
	for range 2000 {
		parts := make([]string, 1+random.IntN(4))
		for i := range parts {
			parts[i] = words[random.IntN(len(words))]
		}
		flag, path := flags[random.IntN(len(flags))], strings.Join(parts, "/")
		c, err := parseToken([]string{"--keys", "k", flag, path})
		if err != nil {
			continue
		}
		accepted[path] = true
		for action, other := range flags {
			if got := broker.NewGrant(c.tenant, c.perms).Allows(broker.Action(action), scope); got != (other == flag) {
				t.Errorf("%s %s allows the action of %s: %v", flag, path, other, got)
			}
		}
	}
	want := map[string]bool{"a/*": true, "a/a/a": true, "a/*/a": true, "a/a/*": true, "a/*/*": true}
	if diff := cmp.Diff(want, accepted); diff != "" {
		t.Errorf("accepted paths (-want +got):\n%s", diff)
	}
}
