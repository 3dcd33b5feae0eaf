package nats_test

import (
	"cmp"
	"fmt"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
)

// startWithRights starts a server whose user bench has the given permissions. Other clients may do anything.
func startWithRights(t *testing.T, permissions string) *usersNATS {
	return startNATS(t, "authorization { users [{user: owner}, {user: bench, password: p, permissions {"+permissions+"}}] }\nno_auth_user: owner")
}

func asBench(spec *runplan.Spec) { spec.Login.Token = "bench:p" }

// withUnread returns a stream with a limit and unread messages, for a user who may not make one call of the API.
func withUnread(t *testing.T, call string) (*usersNATS, drivertest.Endangered) {
	s := startWithRights(t, fmt.Sprintf(`publish {allow: ["a.>", "$JS.API.>"], deny: "$JS.API.%s"}`, cmp.Or(call, "NONE")))
	o := owner{t, s.jetStream()}
	o.stream("a", jetstream.StreamConfig{MaxMsgs: 500})
	o.reader("a", "", 0)
	o.write("a.job", 100, 100)
	return s, drivertest.Endangered{Addr: s.addr, Token: "bench:p", Stream: "a.in", Intact: func(*testing.T) bool { return o.has("a", 1) }}
}

func TestNATSNamesItsDoubts(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	rights := drivertest.Rights{
		Each:    []string{"INFO", "STREAM.NAMES", "STREAM.LIST", "STREAM.INFO.*", "STREAM.CREATE.*", "STREAM.MSG.GET.*", "CONSUMER.LIST.*", "CONSUMER.CREATE.>"},
		TooMany: 1000,
		Without: func(t *testing.T, call string) drivertest.Endangered {
			_, stream := withUnread(t, call)
			return stream
		},
	}
	for _, system := range []string{"nats", "jetstream"} {
		t.Run(system, func(t *testing.T) { drivertest.NamesItsDoubts(t, system, rights) })
	}
}

func TestLoadNeedsTheLimitsButNoReaders(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	for call, refused := range map[string]bool{"CONSUMER.LIST.*": false, "STREAM.MSG.GET.*": false, "STREAM.LIST": true, "STREAM.INFO.*": true} {
		t.Run(call, func(t *testing.T) {
			s, stream := withUnread(t, call)
			r, err := s.try(coreNATS, func(spec *runplan.Spec) { asBench(spec); loadOf(stream.Stream, 20)(spec) })
			if refused {
				systemtest.WantUsageError(t, err, "cannot tell how much room", "leave out --stream")
				return
			}
			owner{T: t}.must(r, err)
			trialtest.MustBeComplete(t, r)
		})
	}
}

// A stream may store the default subject too.
func TestCoreWithoutJetStreamRightsHasOneDoubt(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	s := startWithRights(t, `publish: ["bench.>", "latency"], subscribe: ["bench.>", "latency"]`)
	for _, subject := range []string{"", "bench.x"} {
		r, err := s.try(coreNATS, func(spec *runplan.Spec) { asBench(spec); loadOf(subject, 20)(spec) })
		systemtest.WantOutcome(t, r, err, systemtest.Doubted)
	}
}

func TestWildcardSubscriberIsADoubt(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	for pattern, want := range map[string]systemtest.Outcome{">": systemtest.Doubted, "orders.>": systemtest.Complete} {
		s := startNATS(t, "")
		other := s.jetStream().Conn()
		_, err := other.SubscribeSync(pattern)
		if err := cmp.Or(err, other.Flush()); err != nil {
			t.Fatal(err)
		}
		r, err := s.try(coreNATS, loadOf("", 20))
		systemtest.WantOutcome(t, r, err, want)
	}
}
