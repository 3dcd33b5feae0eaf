package store_test

import (
	"fmt"
	"strings"
	"testing"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/secret"
)

// Older versions stored secrets. A report or a claim that is made from their files must not pass them on.
func TestStoredSecretsAreMasked(t *testing.T) {
	r, err := runrecord.Parse([]byte(`{"schema":"felix.run/1",
		"command":["--serve","./server --pass s3cret","--token","file"],
		"rerun":"latencydemo --serve './server --pass s3cret' --token file",
		"env":{"FELIX_PASSWORD":"s3cret","FELIX_PROXY":"http://a:s3cret@h","GOGC":"50"},
		"error":"it said s3cret","reasons":["s3cret"],"warnings":["s3cret?"]}`))
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprintln(r.Command, r.Rerun, r.Env, *r.Error, r.Reasons, r.Warnings)
	const want = "[--serve ./server --pass *** --token file] latencydemo --serve './server --pass ***' --token file " +
		"map[FELIX_PROXY:http://***@h GOGC:50] it said *** [***] [***?]\n"
	if got != want {
		t.Errorf("got  %swant %s", got, want)
	}

	s, err := store.ParseSession([]byte(`{"schema":"felix.session/1","session_id":"a","kind":"single",
		"started_at":"2026-01-01T00:00:00Z","command":["latencydemo","--broker","a:s3cret@h:1"],"launch":["env","TOKEN=s3cret"]}`))
	if err != nil {
		t.Fatal(err)
	}
	text, err := s.Encode()
	if err != nil || strings.Contains(fmt.Sprint(s.Command, string(text)), "s3cret") {
		t.Errorf("command %q, stored as %s, %v", s.Command, text, err)
	}
	if secret.Reveal(strings.Join(s.Launch, " ")) != "env TOKEN=s3cret" {
		t.Errorf("launch %q: a resume needs it whole", s.Launch)
	}
}
