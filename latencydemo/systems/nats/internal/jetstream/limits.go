package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sort"
	"strconv"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// Names of the facts that hold consumerLimits. A limit that was not found has no fact.
const (
	factRequestBatch = "max_request_batch"
	factAckPending   = "max_ack_pending"
	factInactive     = "inactive_threshold"
)

// Codes in errors.json of nats-server.
const (
	codeTooManyConsumers jetstream.ErrorCode = 10026
	codeAckPending       jetstream.ErrorCode = 10121
	codeRequestBatch     jetstream.ErrorCode = 10125
)

// keptIdle is how long the server keeps an ordered consumer that does not pull, by the library's default.
const keptIdle = 5 * time.Minute

// consumerLimits are the tightest limits that the server, the account and the trial's streams put on a consumer. 0 is none.
type consumerLimits struct {
	requestBatch, ackPending int
	inactive                 time.Duration
}

// within returns the lower of two limits, of which 0 and less are none.
func within[T int | int64 | time.Duration](a, b T) T {
	if a <= 0 || b <= 0 {
		return max(a, b, 0)
	}
	return min(a, b)
}

// limitsOf returns what Inspect has found.
func limitsOf(t *driver.Trial) (l consumerLimits) {
	l.requestBatch, _ = strconv.Atoi(t.Set[factRequestBatch]) // a missing fact gives 0
	l.ackPending, _ = strconv.Atoi(t.Set[factAckPending])
	l.inactive, _ = time.ParseDuration(t.Set[factInactive])
	return l
}

// Adjust implements driver.Adjuster, so that the record has a prefetch that the server has lowered, and a default window that is
// bounded in bytes.
func (Driver) Adjust(t *driver.Trial) map[string]string {
	used := map[string]string{}
	if _, given := t.Case.SystemSet[setMaxUnacked]; !given && unackedThatFit(t) < usualUnacked {
		used[setMaxUnacked] = strconv.Itoa(unackedThatFit(t))
	}
	if most := limitsOf(t).requestBatch; t.Set[setPrefetch] == automatic && prefetch(t) == most {
		used[setPrefetch] = strconv.Itoa(most)
	}
	return used
}

// addConsumerLimits adds the limits to the facts. It refuses a trial that cannot keep them.
func addConsumerLimits(ctx context.Context, t *driver.Trial, s *driver.Server, streams []*jetstream.StreamInfo, facts *driver.Facts) error {
	o, _ := parseClientOptions(t) // Promise has checked the settings
	c, l := &t.Case, consumerLimits{}
	if t.UsersServer {
		l = probeLimits(ctx, t, s, streams[0].Config.Name, o.ackPending(c))
	}
	keepsPosition := c.Members() > 1 // only the consumer knows what a paused subscriber has yet to get
	for _, info := range streams {
		l.ackPending = within(l.ackPending, info.Config.ConsumerLimits.MaxAckPending)
		l.inactive = within(l.inactive, info.Config.ConsumerLimits.InactiveThreshold)
		keepsPosition = keepsPosition || info.Config.Retention == jetstream.InterestPolicy
	}
	given := t.Set[setPrefetch] != automatic && t.End != driver.NearEnd && !workload.Has(c, workload.NoDeliveries)
	if l.requestBatch > 0 {
		facts.Set[factRequestBatch] = strconv.Itoa(l.requestBatch)
		if given && o.prefetch > l.requestBatch {
			return &driver.HintError{
				Err:  fmt.Errorf("%s=%s: the server's %s is %d", setPrefetch, t.Set[setPrefetch], factRequestBatch, l.requestBatch),
				Hint: "lower --system-set prefetch or leave it out, or raise the limit on the server",
			}
		}
	}
	if l.ackPending > 0 && c.Members() > 1 {
		facts.Set[factAckPending] = strconv.Itoa(l.ackPending)
		if given && c.Members()*o.prefetch > l.ackPending {
			facts.Warnings = append(facts.Warnings, fmt.Sprintf("%s=%s: the server's %s lets a whole group hold only %d messages",
				setPrefetch, t.Set[setPrefetch], factAckPending, l.ackPending))
		}
	}
	if l.inactive > 0 {
		facts.Set[factInactive] = l.inactive.String()
		const spare = 10 * time.Second
		pause := spare + 2*c.Backlog.FillTime(c)
		if workload.Has(c, workload.PausedSubscribers) && keepsPosition && l.inactive < pause {
			return &driver.HintError{
				Err:  fmt.Errorf("--backlog: the stream deletes a consumer that pauses for %v (%s)", l.inactive, factInactive),
				Hint: fmt.Sprintf("leave --stream out, or raise that limit above %v", pause.Round(time.Second)),
			}
		}
	}
	return nil
}

// probeLimits finds the limits of the server and the account, of which max_ack_pending matters only below the given number.
//
// No call tells a client those of the server. But it checks them before the start of a new consumer, so requests with an invalid
// start find them and create nothing. If the requests fail otherwise, so will those of the subscribers, which then say why.
func probeLimits(ctx context.Context, t *driver.Trial, s *driver.Server, stream string, ackPending int) (l consumerLimits) {
	_ = natsserver.AskJetStream(ctx, t, s, func(ctx context.Context, js jetstream.JetStream) (failed error) {
		find := func(most int, code jetstream.ErrorCode, with func(int) jetstream.ConsumerConfig) int {
			exceeds := func(n int) bool {
				if failed != nil {
					return false
				}
				config := with(n)
				config.Name, config.FilterSubject = natsserver.NewConsumerName(s), natsserver.FilterOf(t, s.Streams[0])
				config.DeliverPolicy, config.OptStartSeq = jetstream.DeliverNewPolicy, 1
				_, err := js.CreateConsumer(ctx, stream, config)
				refusal, refused := errors.AsType[*jetstream.APIError](err)
				if !refused {
					failed = cmp.Or(err, errors.ErrUnsupported) // removeOwn deletes what another server has created
				}
				return refused && refusal.ErrorCode == code
			}
			if !exceeds(most) {
				return 0
			}
			if limit := sort.Search(most, func(n int) bool { return exceeds(n + 1) }); failed == nil {
				return limit
			}
			return 0
		}
		l.requestBatch = find(largestWindow, codeRequestBatch, func(n int) jetstream.ConsumerConfig {
			return jetstream.ConsumerConfig{MaxRequestBatch: n}
		})
		if t.Case.Members() > 1 {
			l.ackPending = find(ackPending, codeAckPending, func(n int) jetstream.ConsumerConfig {
				return jetstream.ConsumerConfig{MaxAckPending: n}
			})
		}
		return failed
	})
	return l
}

// consumerError adds a hint if the server has refused a consumer because of their number.
func consumerError(ctx context.Context, err error) error {
	if refusal, ok := errors.AsType[*jetstream.APIError](err); ok && refusal.ErrorCode == codeTooManyConsumers {
		return &driver.HintError{
			Err:  errors.New("the server allows the stream no more consumers (max_consumers)"),
			Hint: "lower --fanout, or raise max_consumers of the stream or the account",
		}
	}
	return natsserver.CauseOf(ctx, err)
}
