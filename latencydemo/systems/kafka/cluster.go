package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"felix/latencydemo/driver"
)

// Values of the setting sasl.
const (
	saslPlain    = "plain"
	saslSCRAM256 = "scram-sha-256"
	saslSCRAM512 = "scram-sha-512"
)

const (
	// connectTimeout is the usual time for a connection, with TLS and login. It leaves a role the time to report the failure.
	connectTimeout = 10 * time.Second
	// pollInterval is the time between two looks at something that is not ready yet.
	pollInterval = 20 * time.Millisecond
)

// cluster is a server that has accepted the login.
type cluster struct {
	admin     *kadm.Client // the caller of connect closes it
	client    *kgo.Client  // of admin
	options   []kgo.Opt    // with which any client reaches the cluster
	mechanism string       // of SASL; "" without a login
}

// connect logs in at the seed s.Addr. With sasl=auto it takes the strongest mechanism that the server offers.
func connect(ctx context.Context, t *driver.Trial, s *driver.Server) (*cluster, error) {
	mechanisms := []string{t.Set[setSASL]}
	switch hasLogin := s.User != "" || s.Password != ""; {
	case !hasLogin && mechanisms[0] != auto:
		return nil, fmt.Errorf("%w: sasl=%s needs a user and a password", driver.ErrLogin, mechanisms[0])
	case !hasLogin:
		mechanisms[0] = ""
	case s.User == "" || s.Password == "":
		return nil, fmt.Errorf("%w: SASL needs both a user and a password", driver.ErrLogin)
	case mechanisms[0] == auto:
		mechanisms = []string{saslSCRAM512, saslSCRAM256, saslPlain}
	}
	var refusal error
	for _, mechanism := range mechanisms {
		// A user may have credentials for only one kind of SCRAM. But a password that has failed is not sent in the clear.
		if mechanism == saslPlain && errors.Is(refusal, kerr.SaslAuthenticationFailed) && s.TLS == nil {
			break
		}
		c, err := connectWith(ctx, t, s, mechanism)
		switch {
		case errors.Is(err, kerr.SaslAuthenticationFailed):
			refusal = fmt.Errorf("%s: %w", mechanism, err)
		case errors.Is(err, kerr.UnsupportedSaslMechanism):
			if !errors.Is(refusal, kerr.SaslAuthenticationFailed) {
				refusal = fmt.Errorf("it does not offer %s", strings.Join(mechanisms, " or "))
			}
		case errors.Is(err, kerr.IllegalSaslState):
			return nil, &driver.HintError{Err: errors.New("this port takes no SASL login"), Hint: "leave the credentials out"}
		case mechanism == "" && t.UsersServer && wantsSASL(err):
			return nil, fmt.Errorf("%w: it closes connections without SASL", driver.ErrLogin)
		default:
			return c, err
		}
	}
	return nil, fmt.Errorf("%w: %w", driver.ErrLogin, refusal)
}

// wantsSASL reports whether the server has told its versions and then hung up, which is how Kafka demands a login. The
// library says at which request that happened only in the text.
func wantsSASL(err error) bool {
	eof, ok := errors.AsType[*kgo.ErrFirstReadEOF](err)
	return ok && strings.Contains(eof.Error(), "SASL")
}

func connectWith(ctx context.Context, t *driver.Trial, s *driver.Server, mechanism string) (*cluster, error) {
	c := &cluster{mechanism: mechanism, options: []kgo.Opt{
		kgo.SeedBrokers(s.Addr),
		inTurn(s, dialer(t, s)),
		kgo.WithHooks(loginHook{}),
		kgo.ClientID(cmp.Or(t.Set[setClientID], usualClientID)),
		kgo.DisableClientMetrics(),
		// The library's pauses of up to 5 s would count as the time that the server needs to recover.
		kgo.RetryBackoffFn(func(failures int) time.Duration {
			return min(time.Duration(failures+1)*pollInterval, 200*time.Millisecond)
		}),
		kgo.MetadataMinAge(50 * time.Millisecond),
		kgo.RequestRetries(200),
	}}
	c.options = append(c.options, timeoutOptions(t, s)...)
	if mechanism != "" {
		c.options = append(c.options, kgo.SASL(login(s, mechanism)))
	}
	var reach reachHook
	client, err := c.newClient(kgo.WithHooks(&reach))
	if err != nil {
		return nil, err
	}
	if t.UsersServer {
		err = timeToConnect(t, s).Within(ctx, func(ctx context.Context) error { return reach.explain(client.Ping(ctx)) })
	} else { // the bench's own server listens some time before it answers
		err = client.Ping(ctx)
	}
	if err != nil {
		client.Close()
		return nil, err
	}
	// The server takes this login, so a connection that ends at once is no sign of a wrong setting, but of a proxy without a server.
	c.options = append(c.options, kgo.AlwaysRetryEOF())
	c.client, c.admin = client, kadm.NewClient(client)
	c.admin.SetTimeoutMillis(int32(min(s.AtLeast(time.Minute).After.Milliseconds(), math.MaxInt32)))
	return c, nil
}

// reachHook notes how far a client has got. It implements kgo.HookBrokerWrite and kgo.HookBrokerRead.
type reachHook struct{ asked, answered atomic.Bool }

func (h *reachHook) OnBrokerWrite(kgo.BrokerMetadata, int16, int, time.Duration, time.Duration, error) {
	h.asked.Store(true)
}

func (h *reachHook) OnBrokerRead(_ kgo.BrokerMetadata, _ int16, _ int, _, _ time.Duration, err error) {
	if err == nil {
		h.answered.Store(true)
	}
}

func (h *reachHook) explain(err error) error {
	if !h.asked.Load() {
		return err
	}
	return driver.Unanswered(err, h.answered.Load())
}

func (c *cluster) newClient(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat(c.options, options)...)
}

// lacks reports whether a broker has said that it does not take a request. Not every server of the protocol takes them all.
func (c *cluster) lacks(ctx context.Context, request kmsg.Key) bool {
	brokers, _ := c.admin.ApiVersions(ctx) // without an answer, no broker has said so
	return slices.ContainsFunc(brokers.Sorted(), func(broker kadm.BrokerApiVersions) bool {
		_, takes := broker.KeyMaxVersion(request.Int16())
		return broker.Err == nil && !takes
	})
}

func login(s *driver.Server, mechanism string) sasl.Mechanism {
	switch mechanism {
	case saslSCRAM256:
		return scram.Auth{User: s.User, Pass: s.Password}.AsSha256Mechanism()
	case saslSCRAM512:
		return scram.Auth{User: s.User, Pass: s.Password}.AsSha512Mechanism()
	}
	return plain.Auth{User: s.User, Pass: s.Password}.AsMechanism()
}

// dialer connects to the address that a broker advertises. But an emulated link leads to one node, whose own address would
// bypass the link.
func dialer(t *driver.Trial, s *driver.Server) dialFunc {
	viaLink := t.Case.Link != driver.Case{}.Link
	return func(ctx context.Context, _, addr string) (conn net.Conn, err error) {
		broker := *s
		if !viaLink {
			broker.Addr = addr
		}
		err = timeToConnect(t, s).Within(ctx, func(ctx context.Context) error {
			conn, err = broker.Dial(ctx)
			return err
		})
		if err != nil {
			return nil, err
		}
		return s.NoteBreak(conn), nil
	}
}

// await calls ready until it returns true or an error, or ctx is done.
func await(ctx context.Context, ready func() (bool, error)) error {
	for pause := pollInterval; ; pause = min(2*pause, 10*pollInterval) {
		if done, err := ready(); done || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pause):
		}
	}
}

// isFinal reports whether err is an answer of the server that a retry would not change.
func isFinal(err error) bool {
	answer, ok := errors.AsType[*kerr.Error](err)
	return ok && !answer.Retriable
}

// isDenied reports whether err says that the user lacks a permission or a valid login.
func isDenied(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed) ||
		errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, kerr.SaslAuthenticationFailed)
}
