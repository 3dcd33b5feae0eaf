package kafka

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"felix/internal/cli"
	"felix/internal/felix/transport"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

// needServer marks the test as heavy and slow, and spares the short lives of its JVMs the optimizing compiler.
func needServer(t *testing.T) {
	racetest.Heavy(t)
	racetest.Slow(t)
	t.Setenv("KAFKA_JVM_PERFORMANCE_OPTS", "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC")
}

// The server takes seconds to start, so all tests share one.
func TestServer(t *testing.T) {
	needServer(t)
	u := startUsersServer(t)
	t.Run("user's server", u.testAsUsersServer) // first, because it wants to find no topic

	drivertest.Share(t, "kafka", u.server)
	t.Run("contract", func(t *testing.T) { drivertest.Contract(t, "kafka") })
	t.Run("leaves nothing", u.testLeavesNothing)
	t.Run("check does not linger", u.testCheckDoesNotLinger)
	t.Run("retention", u.testRetention)
	t.Run("read messages", u.testReadMessages)
	t.Run("used topics", func(t *testing.T) { u.testUsedTopics(t, drawTopics(t, 15, 19)) })
	t.Run("rebalancing group", u.testRebalancingGroup)
	t.Run("request size", u.testRequestSize)
	t.Run("raised message size", u.testRaisedMessageSize)
	t.Run("produce timeout", func(t *testing.T) { testProduceTimeout(t, u.server) })
}

// adminOf waits until the server answers.
func adminOf(t *testing.T, s *driver.Server) *kadm.Client {
	trial := trialOf(t, caseWith(t, ""))
	trial.UsersServer = false
	c, err := connect(t.Context(), trial, s)
	must(t, err)
	t.Cleanup(c.admin.Close)
	return c.admin
}

// usersServer is one node with a listener for each way to connect.
type usersServer struct {
	tls, open, plain, scram, misled string // addresses; scram has TLS, and misled advertises a port that is closed
	mutual                          string // as scram, and it wants the certificate in the stores
	stores                          string // the directory of makeStores
	caPEM                           []byte
	server                          *driver.Server // at open
	*neighbour
}

const listeners = `
listeners=CLIENTS://%s,OPEN://%s,LOGIN://%s,SCRAM://%s,MISLED://%s,INTERNAL://%s,CONTROLLER://%s,MUTUAL://%[9]s
advertised.listeners=CLIENTS://%[1]s,OPEN://%[2]s,LOGIN://%[3]s,SCRAM://%[4]s,MISLED://%[8]s,INTERNAL://%[6]s,MUTUAL://%[9]s
listener.security.protocol.map=CLIENTS:SSL,OPEN:PLAINTEXT,LOGIN:SASL_PLAINTEXT,SCRAM:SASL_SSL,MISLED:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,MUTUAL:SASL_SSL
listener.name.login.sasl.enabled.mechanisms=PLAIN
listener.name.login.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="of-alice";
listener.name.scram.sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512
listener.name.scram.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.scram.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.mutual.sasl.enabled.mechanisms=SCRAM-SHA-512
listener.name.mutual.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.mutual.ssl.client.auth=required
listener.name.mutual.ssl.truststore.type=PEM
listener.name.mutual.ssl.truststore.location=client.pem
`

func startUsersServer(t *testing.T) *usersServer {
	addr := func(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }
	free := func() string { return addr(drivertest.FreePort(t)) }
	certPEM, keyPEM, err := transport.DevelopmentCertificate(time.Now(), net.IPv4(127, 0, 0, 1))
	must(t, err)
	u := &usersServer{tls: free(), plain: free(), scram: free(), misled: free(), mutual: free(), stores: t.TempDir(), caPEM: certPEM}
	clientPEM := makeStores(t, u.stores, certPEM)
	s := drivertest.StartServer(t, func(at driver.Listen) driver.Command {
		at.CertFile, at.KeyFile = "cert.pem", "key.pem"
		c := system{}.Serve(new(driver.Trial), at)
		c.Files[at.CertFile], c.Files[at.KeyFile] = string(certPEM), string(keyPEM)
		c.Files["client.pem"] = clientPEM
		c.Files["server.properties"] += fmt.Sprintf(listeners,
			u.tls, addr(at.Port), u.plain, u.scram, u.misled, addr(at.SparePorts[1]), addr(at.SparePorts[0]), free(), u.mutual)
		return c
	})
	u.server, u.open, u.neighbour = s, s.Addr, &neighbour{addr: s.Addr, admin: adminOf(t, s)}
	users, err := u.admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{
		{User: "bob", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "of-bob"},
		{User: "carol", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "of-carol"},
	})
	must(t, errors.Join(err, users.Error()))
	return u
}

// try runs a short trial at one of the listeners. edit may be nil.
func (u *usersServer) try(t *testing.T, addr string, c driver.Case, edit func(*runplan.Spec)) (*runrecord.Record, error) {
	return trialtest.Try(t.Context(), c, func(spec *runplan.Spec) {
		spec.Sizes.Total, spec.Sizes.Warmup = 32, 1
		spec.Case.Topology = workload.TopologyExternal
		spec.External = &runplan.External{Addr: addr, Stream: "latency"}
		if addr == u.tls || addr == u.scram {
			spec.Login.CAPEM = u.caPEM
		} else {
			spec.Case.SystemSet = runplan.WithTLSOff(c.SystemSet)
		}
		if edit != nil {
			edit(spec)
		}
	})
}

func mustBeRefused(t *testing.T, err error, want string) {
	t.Helper()
	if _, isUsage := errors.AsType[*cli.UsageError](err); !isUsage || !strings.Contains(err.Error(), want) {
		t.Errorf("error %v, want a usage error with %q", err, want)
	}
}

func (u *usersServer) testAsUsersServer(t *testing.T) {
	t.Run("settings", u.testSettings)
	t.Run("logins", u.testLogins)
	t.Run("target files", u.testTargetFiles)
	t.Run("requests in flight", u.testRequestsInFlight)
	t.Run("listeners as URLs", u.testListenerURLs)
	t.Run("user's topic", u.testUsersTopic)

	// Only the user's topic is left.
	topics, err := u.admin.ListTopics(t.Context())
	must(t, err)
	for _, name := range topics.Names() {
		if name != "orders" {
			t.Errorf("topic %s is left", name)
		}
	}
	if groups, err := u.admin.ListGroups(t.Context()); err != nil || len(groups) > 0 {
		t.Errorf("groups %v are left, %v", groups.Groups(), err)
	}
}

func (u *usersServer) testSettings(t *testing.T) {
	for _, tt := range []struct {
		settings, ack, told string
		payload             int
	}{
		{"compression=zstd linger=1ms", driver.AckStored, "replicas=1 min.insync.replicas=1 flush=never retention=168h0m0s", 256},
		{"acks=0 compression=lz4", driver.AckNone, "flush=never", 256},
		{"acks=1 compression=gzip max_in_flight=5 flush=100", driver.AckStored, "flush=100", 256},
		{"idempotence=off compression=snappy batch_size=16KiB max_bytes=1GiB", driver.AckStored, "max_bytes=1GiB", 2 << 20},
	} {
		c := caseWith(t, tt.settings)
		c.Payload = tt.payload
		r, err := u.try(t, u.open, c, nil)
		must(t, err)
		trialtest.MustBeComplete(t, r)
		if r.Promise.Ack != tt.ack {
			t.Errorf("%s: ack %s, want %s", tt.settings, r.Promise.Ack, tt.ack)
		}
		for name, want := range valuesOf(tt.told) {
			if got := r.Config.System[name]; got.Value != want || got.From != "server" {
				t.Errorf("%s: %s is %+v, want %s from the server", tt.settings, name, got, want)
			}
		}
	}
	_, err := u.try(t, u.open, caseWith(t, "replicas=3"), nil)
	mustBeRefused(t, err, "INVALID_REPLICATION_FACTOR")
}

func (u *usersServer) testLogins(t *testing.T) {
	for _, tt := range []struct{ addr, token, settings, mechanism, refusal string }{
		{addr: u.tls, mechanism: auto},
		{addr: u.plain, token: "alice:of-alice", mechanism: saslPlain},
		{addr: u.scram, token: "bob:of-bob", mechanism: saslSCRAM256},
		{addr: u.scram, token: "carol:of-carol", settings: "sasl=scram-sha-512", mechanism: saslSCRAM512},
		{addr: u.plain, token: "alice:wrong", refusal: "SASL_AUTHENTICATION_FAILED"},
		{addr: u.scram, token: "bob:wrong", refusal: "SASL_AUTHENTICATION_FAILED"},
		{addr: u.scram, token: "bob:of-bob", settings: "sasl=plain", refusal: "does not offer plain"},
		{addr: u.plain, refusal: driver.ErrLogin.Error()},
		{addr: u.open, token: "alice:of-alice", refusal: "takes no SASL login"},
		{addr: u.misled, refusal: "broker 1 advertises 127.0.0.1:"},
	} {
		r, err := u.try(t, tt.addr, caseWith(t, tt.settings), func(spec *runplan.Spec) { spec.Login.Token = tt.token })
		if tt.refusal != "" {
			mustBeRefused(t, err, tt.refusal)
			continue
		}
		if err != nil {
			t.Errorf("%+v: %v", tt, err)
			continue
		}
		trialtest.MustBeComplete(t, r)
		if got := r.Config.System[setSASL].Value; got != tt.mechanism {
			t.Errorf("%+v: mechanism %v", tt, got)
		}
	}
}

// A topic of the user's decides the guarantee, keeps its configuration and its messages, and can be measured again.
func (u *usersServer) testUsersTopic(t *testing.T) {
	_, err := u.admin.CreateTopic(t.Context(), 2, 1, map[string]*string{"flush.messages": new("1")}, "orders")
	must(t, err)
	c := caseWith(t, "assignor=cooperative_sticky")
	c.Partitions, c.GroupSize = 2, 2
	_, err = endOffsets(t.Context(), &cluster{admin: u.admin}, trialOf(t, c), []string{"orders"})
	must(t, err)
	named := func(spec *runplan.Spec) { spec.External.Stream, spec.External.StreamNamed = "orders", true }
	twoSeeds := func(spec *runplan.Spec) {
		named(spec)
		seeds := []string{u.open, strings.Replace(u.open, "127.0.0.1", "localhost", 1)}
		spec.Case.Publishers, spec.Case.PubConns = 2, 2
		spec.External.Nodes = &runplan.Nodes{Publishers: seeds, Subscribers: seeds}
	}
	for _, edit := range []func(*runplan.Spec){named, twoSeeds} {
		r, err := u.try(t, u.open, c, edit)
		must(t, err)
		trialtest.MustBeComplete(t, r)
		if got := r.Config.System[setFlush].Value; got != "always" {
			t.Errorf("flush=%v, want that of the topic", got)
		}
	}
	c.SystemSet[setFlush] = "never"
	_, err = u.try(t, u.open, c, named)
	mustBeRefused(t, err, "flush=never: the server reports always")
	_, err = u.try(t, u.open, caseWith(t, ""), named)
	mustBeRefused(t, err, "topic orders has 2 partitions, not 1")

	ends, err := u.admin.ListEndOffsets(t.Context(), "orders")
	must(t, err)
	if stored := ends["orders"][0].Offset + ends["orders"][1].Offset; stored < 2*32 {
		t.Errorf("the topic has %d messages, want those of both runs", stored)
	}
}

func TestKillLosesNoAcknowledgedMessage(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	if _, err := findInstallation(); err != nil {
		racetest.Missing(t, "Kafka")
	}
	c := caseWith(t, "acks=all")
	c.Partitions, c.GroupSize, c.Keys = 4, 2, 100
	const mayLose = false
	trialtest.Kill(t, c, mayLose)
}
