package runplan

import (
	"testing"

	"felix/internal/plan/workload"
)

func TestOwnBrokerGetsTheLimitsOfTheCase(t *testing.T) {
	const perAddr, perConn, frame = "max_conns_per_addr", "max_subscriptions_per_conn", "max_frame_bytes"
	for _, tt := range []struct {
		c         workload.Case
		key, from string
		least     int
	}{
		{workload.Case{Fanout: 100, IdleConns: 1000, Churn: 50}, perAddr, "default", 1101 + workload.MaxUnderWay},
		{workload.Case{Fanout: 5000}, perAddr, "many connections", 5001},
		{workload.Case{IdleConns: 10_000, Rate: 500}, perAddr, "many connections", 10_002},
		{workload.Case{IdleConns: 20_000}, "max_conns", "many connections", 20_002},
		{workload.Case{IdleConns: 4000, Churn: 50}, perAddr, "many connections", 4002 + workload.MaxUnderWay},
		{workload.Case{ConnectRate: 500}, perAddr, "many connections", workload.MaxClients},
		{workload.Case{ConnectRate: 500}, "max_handshakes", "many connections", 2 * workload.MaxUnderWay},
		{workload.Case{IdleConns: 10_000, BrokerSet: map[string]string{perAddr: "7"}}, perAddr, "flag --broker-set", 7},
		{workload.Case{Fanout: 9001, SubConns: 2}, perConn, "many subscriptions", 4501},
		{workload.Case{Payload: 15 << 20}, frame, "default", 15 << 20},
		{workload.Case{Payload: 15 << 20, Encoding: workload.EncodingJSON}, frame, "large messages", 20 << 20},
	} {
		c, err := tt.c.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		key, p := c.Key(), &Plan{Spec: Spec{Case: c}}
		if err := p.loadSettings(); err != nil {
			t.Fatal(err)
		}
		got := map[string]int{
			perAddr: p.Broker.MaxConnsPerAddr, "max_conns": p.Broker.MaxConns, "max_handshakes": p.Broker.MaxHandshakes,
			perConn: p.Broker.MaxSubscriptionsPerConn, frame: min(p.Broker.MaxFrameBytes, p.Client.MaxFrameBytes),
		}[tt.key]
		if from := p.Settings.Origins[tt.key].From; got < tt.least || from != tt.from || p.Case.Key() != key {
			t.Errorf("%s: %s is %d, from %q; want at least %d, from %q, and not the case %s", key, tt.key, got, from, tt.least, tt.from, p.Case.Key())
		}
		if warning := p.frameWarning(); (warning != "") != (tt.from == "large messages") {
			t.Errorf("%s: the warning is %q, and %s is from %q", key, warning, tt.key, tt.from)
		}
	}
}
