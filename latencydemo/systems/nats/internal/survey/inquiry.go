package survey

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// inquiry is a connection for questions to JetStream that the user may have no right to ask. Unlike with natsserver.AskJetStream, a denial
// fails only its own question, which is then not sent again. It is safe for concurrent use.
type inquiry struct {
	conn   *nats.Conn
	server *driver.Server

	mu     sync.Mutex
	rights map[string]right // by subject
}

// right is cancelled once the server has denied it.
type right struct {
	context.Context
	deny context.CancelCauseFunc
}

func dialInquiry(ctx context.Context, t *driver.Trial, s *driver.Server) (q *inquiry, err error) {
	q = &inquiry{server: s, rights: map[string]right{}}
	if q.conn, err = natsserver.Dial(ctx, t, s, natsserver.Hooks{OnError: q.noteDenial, OnClosed: func(error) {}}); err != nil {
		return nil, err
	}
	return q, nil
}

// noteDenial reads the subject from the server's words. Without the right to an inbox, no question gets an answer.
func (q *inquiry) noteDenial(err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for subject, r := range q.rights {
		if strings.Contains(err.Error(), strconv.Quote(subject)) || strings.Contains(err.Error(), "for Subscription to") {
			r.deny(err)
		}
	}
}

// with calls ask, which publishes to a subject of the API, until that is denied or the time of a request is up.
func (q *inquiry) with(ctx context.Context, call string, ask func(ctx context.Context, subject string) error) error {
	return q.withSubject(ctx, jetstream.DefaultAPIPrefix+call, ask)
}

// withSubject is with for any subject.
func (q *inquiry) withSubject(ctx context.Context, subject string, ask func(ctx context.Context, subject string) error) error {
	q.mu.Lock()
	r, known := q.rights[subject]
	if !known {
		r.Context, r.deny = context.WithCancelCause(context.Background())
		q.rights[subject] = r
	}
	q.mu.Unlock()
	if denial := context.Cause(r); denial != nil {
		return denial
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(r, func() { cancel(context.Cause(r)) })()
	return natsserver.CauseOf(ctx, natsserver.RequestTimeout(q.server).Within(ctx, func(ctx context.Context) error { return ask(ctx, subject) }))
}

// question has the arguments of all calls that an inquiry makes.
type question struct {
	Offset         int    `json:"offset,omitempty"`
	Subject        string `json:"subject,omitempty"`
	SubjectsFilter string `json:"subjects_filter,omitempty"`
	FilterSubject  string `json:"filter_subject,omitempty"`
	Seq            uint64 `json:"seq,omitempty"`
	NextBySubject  string `json:"next_by_subj,omitempty"`

	Stream   string                    `json:"stream_name,omitempty"`
	Consumer *jetstream.ConsumerConfig `json:"config,omitempty"`

	Batch    int   `json:"batch,omitempty"`
	NoWait   bool  `json:"no_wait,omitempty"`
	MaxBytes int64 `json:"max_bytes,omitempty"`

	Name    string                 `json:"name,omitempty"`
	Storage *jetstream.StorageType `json:"storage,omitempty"`
	MaxAge  time.Duration          `json:"max_age,omitempty"`
}

func (a question) encode() []byte {
	if a == (question{}) {
		return nil
	}
	body, _ := json.Marshal(a) // fails only for values that the enumerations do not have
	return body
}

// ask makes one call of the API. A refusal is a *jetstream.APIError.
func ask[Answer any](ctx context.Context, q *inquiry, call string, args question) (answer Answer, err error) {
	err = q.with(ctx, call, func(ctx context.Context, subject string) error {
		reply, err := q.conn.RequestWithContext(ctx, subject, args.encode())
		if err != nil {
			return err
		}
		var outcome struct{ Error *jetstream.APIError }
		if json.Unmarshal(reply.Data, &outcome) == nil && outcome.Error != nil {
			return outcome.Error
		}
		return json.Unmarshal(reply.Data, &answer)
	})
	return answer, err
}

// errIncomplete comes with a list from which a cluster has left out what has no leader, or has not answered in time.
var errIncomplete = errors.New("the server has not listed all of them")

// askList makes a call that lists streams or consumers, and returns all its pages.
func askList[Item any](ctx context.Context, q *inquiry, call string, args question) ([]Item, error) {
	type page struct {
		Total, Limit       int
		Streams, Consumers []Item
		Missing            []string
	}
	first, err := ask[page](ctx, q, call, args)
	if err != nil {
		return nil, err
	}
	later := make([]page, max(0, first.Total-1)/max(1, first.Limit))
	err = clients.ForEach(ctx, len(later), clients.ChecksAtOnce, func(ctx context.Context, i int) (err error) {
		args := args
		args.Offset = (i + 1) * first.Limit
		later[i], err = ask[page](ctx, q, call, args)
		return err
	})
	var items []Item
	for _, p := range slices.Insert(later, 0, first) {
		if items = append(append(items, p.Streams...), p.Consumers...); err == nil && len(p.Missing) > 0 {
			err = errIncomplete
		}
	}
	return items, err
}

// isUnlisted reports whether the server works, but has not given a whole list.
func isUnlisted(err error) bool { return denied(err) || errors.Is(err, errIncomplete) }

// whyUnlisted returns why a list of things is not whole.
func whyUnlisted(things string, err error) string {
	return phrase.Either(denied(err), "the user may not list ", "JetStream has not listed all of ") + things
}

func denied(err error) bool { return errors.Is(err, nats.ErrPermissionViolation) }

// turnedDown reports whether the server works, but will not do what was asked.
func turnedDown(err error) bool {
	_, refused := errors.AsType[*jetstream.APIError](err)
	return refused || denied(err)
}

// streamInfo also counts the messages of each subject that matches filter, unless that is "".
func (q *inquiry) streamInfo(ctx context.Context, stream, filter string) (*jetstream.StreamInfo, error) {
	info, err := ask[jetstream.StreamInfo](ctx, q, "STREAM.INFO."+stream, question{SubjectsFilter: filter})
	return &info, err
}

// storedMessage is a message in a stream.
type storedMessage struct {
	Seq  uint64
	Data []byte
}

// nextMessage returns the first message from a sequence on that matches filter. Its Seq is 0 if there is none.
func (q *inquiry) nextMessage(ctx context.Context, stream, filter string, from uint64) (storedMessage, error) {
	found, err := ask[struct{ Message storedMessage }](ctx, q, "STREAM.MSG.GET."+stream, question{Seq: from, NextBySubject: filter})
	if errors.Is(err, jetstream.ErrMsgNotFound) {
		err = nil
	}
	return found.Message, err
}

// scan passes on the messages of a stream that is no work queue, until there are no more or visit returns false. config says where
// to begin, and what to leave out. The consumer for that takes nothing away from others.
func (q *inquiry) scan(ctx context.Context, stream string, config jetstream.ConsumerConfig, visit func(*nats.Msg, uint64) bool) error {
	config.Name, config.DeliverPolicy = natsserver.NewConsumerName(q.server), jetstream.DeliverByStartSequencePolicy
	config.AckPolicy, config.MemoryStorage = jetstream.AckNonePolicy, true
	consumer := stream + "." + config.Name
	lasting, cancel := clients.UntilAnswered(ctx)
	defer cancel()
	create := strings.TrimSuffix("CONSUMER.CREATE."+consumer+"."+config.FilterSubject, ".")
	if _, err := ask[struct{}](lasting, q, create, question{Stream: stream, Consumer: &config}); err != nil {
		return err
	}
	defer ask[struct{}](lasting, q, "CONSUMER.DELETE."+consumer, question{}) //nolint:errcheck // the server does it after 5 s
	inbox, err := q.conn.SubscribeSync(q.conn.NewInbox())
	if err != nil {
		return err
	}
	defer inbox.Unsubscribe() //nolint:errcheck // fails only if the connection has ended
	for more := true; more && err == nil; {
		err = q.with(ctx, "CONSUMER.MSG.NEXT."+consumer, func(ctx context.Context, subject string) (err error) {
			const pause = 20 * time.Millisecond // this node of a cluster may not know of the consumer yet
			for ; ; time.Sleep(pause) {
				if more, err = q.pull(ctx, subject, inbox, visit); !errors.Is(err, nats.ErrNoResponders) {
					return err
				}
			}
		})
	}
	return err
}

// pull is one request of scan.
func (q *inquiry) pull(ctx context.Context, subject string, inbox *nats.Subscription, visit func(*nats.Msg, uint64) bool) (more bool, _ error) {
	const noMessages, batchCompleted = "404", "Batch Completed"
	request := question{Batch: 2000, MaxBytes: 2 * max(1<<20, q.conn.MaxPayload()), NoWait: true}
	if err := q.conn.PublishRequest(subject, inbox.Subject, request.encode()); err != nil {
		return false, err
	}
	for i, left := 0, request.MaxBytes; i < request.Batch && left > 0; {
		m, err := inbox.NextMsgWithContext(ctx)
		if err != nil {
			return false, err
		}
		at, err := m.Metadata()
		isStatus := err != nil
		switch {
		case isStatus && m.Header.Get("Description") == batchCompleted: // follows the last message of the request before
			continue
		case isStatus && i == 0 && m.Header.Get("Status") != noMessages:
			return false, &jetstream.APIError{Description: m.Header.Get("Description")}
		case isStatus:
			return i > 0, nil
		case !visit(m, at.Sequence.Stream) || at.NumPending == 0:
			return false, nil
		}
		i, left = i+1, left-int64(m.Size())
	}
	return true, nil
}
