package jetstream

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go/jetstream"

	_ "felix/internal/testkit/hermetic"
	"felix/latencydemo/driver"
)

// formingCluster has a leader, but places no stream before it is formed.
type formingCluster struct {
	jetstream.JetStream
	formed time.Time
	reason string // of its refusals; "" if it does not answer
}

func (formingCluster) AccountInfo(context.Context) (*jetstream.AccountInfo, error) {
	return &jetstream.AccountInfo{}, nil
}

func (c formingCluster) CreateStream(ctx context.Context, _ jetstream.StreamConfig) (jetstream.Stream, error) {
	switch {
	case c.reason == "":
		<-ctx.Done()
	case time.Now().Before(c.formed):
		return nil, &jetstream.APIError{ErrorCode: noPeers, Description: "no suitable peers for placement, " + c.reason}
	}
	return nil, ctx.Err()
}

func TestNewStreamWaitsOnlyForOfflineNodes(t *testing.T) {
	type outcome struct {
		Took time.Duration
		Hint string
	}
	for _, tt := range []struct {
		reason string
		lasts  time.Duration
		want   outcome
	}{
		{"peer offline", time.Second, outcome{Took: time.Second}},
		{"peer offline", time.Hour, outcome{3 * time.Second, "start the missing nodes of the cluster, or lower --system-set replicas"}},
		{"insufficient storage", time.Hour, outcome{Hint: streamHints[noPeers]}},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			err := createStream(t.Context(), formingCluster{formed: began.Add(tt.lasts), reason: tt.reason}, jetstream.StreamConfig{})
			got := outcome{Took: time.Since(began)}
			if err != nil {
				advised, _ := errors.AsType[*driver.HintError](streamError(t.Context(), "create", "orders", err))
				got.Hint = advised.Hint
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("%s for %v (-want +got):\n%s", tt.reason, tt.lasts, diff)
			}
		})
	}
}

func TestLostAnswerLeavesTimeForAnotherTry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		err := tryCluster(ctx, formingCluster{}, jetstream.StreamConfig{Replicas: 3})
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			t.Errorf("the try ended with %v, and the whole wait with %v", err, ctx.Err())
		}
	})
}
