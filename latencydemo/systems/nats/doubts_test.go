package nats_test

import (
	"cmp"
	"fmt"
	"sync"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/systems/internal/systemtest"
	_ "felix/latencydemo/systems/mqtt"
)

// startWithRights starts a server whose user bench has the given permissions. Other clients may do anything.
func startWithRights(t *testing.T, permissions string) *usersNATS {
	return startNATS(t, withRights(permissions))
}

func withRights(permissions string) string {
	return "authorization { users [{user: owner}, {user: bench, password: p, permissions {" + permissions + "}}] }\nno_auth_user: owner"
}

func asBench(spec *runplan.Spec) { spec.Login.Token = "bench:p" }

// withUnread returns a stream with a limit and unread messages, for a user who may not make one call of the API.
func withUnread(t *testing.T, call string) (*usersNATS, drivertest.Endangered) {
	s := startWithRights(t, fmt.Sprintf(`publish {allow: ["a.>", "$JS.API.>", "$SYS.REQ.ACCOUNT.PING.CONNZ"], deny: "$JS.API.%s"}`, cmp.Or(call, "NONE")))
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

// Each of these runs was valid, and pushed all messages out of a stream that it could not see. Even one marker would cost the first.
func TestUnseenStreamRefusesTheRun(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	const ordersOnly, rights = `publish: "orders.>", subscribe: "orders.>"`, "STREAM.NAMES"
	for name, tt := range map[string]struct {
		permissions, stream string
		c                   workload.Case
		hint                string
	}{
		"an account for its subjects": {ordersOnly, "orders.new", coreNATS, rights},
		"with requests":               {ordersOnly, "orders.new", workload.Case{System: workload.SystemNATS, Reply: true}, rights},
		"without subscribers":         {ordersOnly, "orders.new", workload.Case{System: workload.SystemNATS, NoSubscribers: true}, rights},
		"the default subject":         {`publish: "latency"`, "", coreNATS, rights},
		"over MQTT":                   {"", "orders/new", workload.Case{System: workload.SystemMQTT}, "no right or setting settles that"},
	} {
		t.Run(name, func(t *testing.T) {
			mqttAddr := fmt.Sprint("127.0.0.1:", drivertest.FreePort(t))
			s := startNATS(t, fmt.Sprintf("server_name: a\nmqtt { listen: %q }\n%s", mqttAddr, withRights(tt.permissions)))
			o := owner{t, s.jetStream()}
			s.addStream(jetstream.StreamConfig{Name: "orders", Subjects: []string{"orders.>", "latency"}, MaxMsgs: 500})
			if o.write("orders.old", 500, 100); tt.c.System == workload.SystemMQTT {
				s.addr = mqttAddr
			}
			_, err := s.try(tt.c, checkedAsBench(loadOf(tt.stream, 1000)))
			if systemtest.WantUsageError(t, err, "cannot rule out", tt.hint); !o.has("orders", 1) {
				t.Error("a message is gone")
			}
		})
	}
}

// Without subscribers, nobody noticed the owner, whose acknowledged messages were gone without a word.
func TestLateWriterStopsALoadWithoutSubscribers(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for name, c := range map[string]workload.Case{"at a rate": {Rate: 1000}, "in a closed loop": {Load: workload.LoadClosed}} {
		t.Run(name, func(t *testing.T) {
			s := startWithRights(t, "")
			o := owner{t, s.jetStream()}
			o.stream("a", jetstream.StreamConfig{MaxMsgs: 4000})
			c.System, c.NoSubscribers = workload.SystemJetStream, true
			written := sync.OnceValue(func() uint64 {
				ack, err := o.js.Publish(t.Context(), "a.in", []byte("rice"))
				o.must(ack, err)
				return ack.Sequence
			})
			r, err := s.try(c, checkedAsBench(func(spec *runplan.Spec) {
				loadOf("a.in", 30_000)(spec)
				spec.Progress = func(p runplan.Progress) {
					if p.Phase == runplan.PhaseMeasure {
						written()
					}
				}
			}))
			if o.must(r, err); r.Valid || !r.Has(finding.CodeNoRoom) || !o.has("a", written()) {
				t.Errorf("reasons %q; the message is there: %t; want a stop in time", r.Reasons, o.has("a", written()))
			}
		})
	}
}

func TestRightsOfTheManualLeaveNoDoubt(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for system, permissions := range map[workload.System]string{
		workload.SystemNATS:      `publish: ["latency", "$JS.API.STREAM.NAMES", "$JS.API.INFO"], subscribe: ["latency", "_INBOX.>"]`,
		workload.SystemJetStream: `publish: ["*", "$JS.API.>"], subscribe: "_INBOX.>"`,
	} {
		s := startWithRights(t, permissions)
		r, err := s.try(workload.Case{System: system}, checkedAsBench(loadOf("", 20)))
		systemtest.WantOutcome(t, r, err, systemtest.Complete)
	}
}
