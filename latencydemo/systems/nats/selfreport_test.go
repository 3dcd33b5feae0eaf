package nats_test

import (
	"bufio"
	"fmt"
	"net"
	"regexp"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/systemtest"
)

func TestServerTellsAboutItself(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := startNATS(t, "")
	id := s.jetStream().Conn().ConnectedServerId()
	for _, system := range []workload.System{workload.SystemNATS, workload.SystemJetStream} {
		r, err := systemtest.SourceOf(t, system, &driver.Trial{}, &driver.Server{Addr: s.addr, Admin: s.admin}).Ask(t.Context())
		if err != nil || r.Process != id || r.Load == nil || r.Resident == 0 || r.CPUs == 0 || r.At.IsZero() {
			t.Errorf("%s: got %+v and %v, want all figures of %s", system, r, err, id)
		}
	}
}

func TestSubscriberForWhichPublishersWait(t *testing.T) {
	racetest.Heavy(t)
	for name, tt := range map[string]struct {
		client, subject string
		cutOff          bool   // before the next question
		user            string // of the subscriber, on a server with accounts
		want            string
	}{
		"it reads the load":            {client: "audit", subject: "*", want: `the client "audit" (cid N)`},
		"it has been cut off":          {subject: "load", cutOff: true, want: "the client with cid N"},
		"its name is any text":         {client: `\u001b[2J nats://u:hunter2@h`, subject: ">", want: `the client "\x1b[2J nats://***@h" (cid N)`},
		"it reads something else":      {client: "audit", subject: "theirs"},
		"it is in our account":         {user: "us", subject: "load", want: "the client with cid N"},
		"it is in another account":     {user: "stranger", subject: "load"},
		"its account imports the load": {user: "importer", subject: "in.*", want: "the client with cid N"},
		"it does not read the import":  {user: "importer", subject: "load"},
		"it is ours":                   {client: "latencydemo", subject: "load"},
	} {
		t.Run(name, func(t *testing.T) {
			check := func(err error) {
				if t.Helper(); err != nil {
					t.Fatal(err)
				}
			}
			conf, login := "max_pending: 2MB\nwrite_deadline: \"1m\"", ""
			if tt.user != "" {
				conf += `
					no_auth_user: us
					accounts {
						A { users: [{user: us, password: p}], exports: [{stream: load}] }
						B { users: [{user: stranger, password: p}] }
						C { users: [{user: importer, password: p}], imports: [{stream: {account: A, subject: load}, prefix: in}] }
					}`
				login = fmt.Sprintf(`"user":%q,"pass":"p",`, tt.user)
			}
			s := startNATS(t, conf)
			source := systemtest.SourceOf(t, workload.SystemNATS, &driver.Trial{}, &driver.Server{Addr: s.addr, Admin: s.admin, Streams: []string{"load"}})
			_, err := source.Ask(t.Context())
			check(err)
			reader, err := net.Dial("tcp", s.addr)
			check(err)
			defer reader.Close()
			_, err = fmt.Fprintf(reader, "CONNECT {%s\"name\":\"%s\",\"verbose\":false}\r\nSUB %s 1\r\nPING\r\n", login, tt.client, tt.subject)
			check(err)
			for lines := bufio.NewScanner(reader); lines.Text() != "PONG"; { // after which it reads nothing
				if !lines.Scan() {
					t.Fatal("no PONG")
				}
			}
			publisher, err := nats.Connect(s.addr, nats.UserInfo(tt.user, "p")) // of the subscriber's account
			check(err)
			defer publisher.Close()
			for pauses, cuts := 0, 0; pauses == 0 || tt.cutOff && cuts == 0; pauses, cuts = s.slowCounts() {
				for _, subject := range []string{"load", "theirs", "in.load"} {
					check(publisher.Publish(subject, make([]byte, 64<<10)))
				}
				check(publisher.Flush())
			}
			r, err := source.Ask(t.Context())
			check(err)
			got := regexp.MustCompile(`cid \d+`).ReplaceAllString(r.SlowReader, "cid N")
			if diff := cmp.Diff(tt.want, got); diff != "" || (*r.Paused > 0) != (tt.want != "") {
				t.Errorf("paused for %v (-want +got):\n%s", r.Paused, diff)
			}
		})
	}
}
