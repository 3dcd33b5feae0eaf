package asking_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/adminhttp"
	"felix/latencydemo/internal/trial/asking"
)

// The node's memory doubles at 50 s of 60.
func TestABadMomentIsAGap(t *testing.T) {
	const s = time.Second
	type figures struct {
		Load    string
		Peak    int64
		Partial bool
	}
	for name, tt := range map[string]struct {
		from, to time.Duration
		err      error // nil for a node that repeats its answer
		want     figures
	}{
		"one refusal":                     {46 * s, 47 * s, driver.ErrUnknown, figures{"0.50", 2 * memory, true}},
		"a page that is once too large":   {46 * s, 47 * s, driver.ErrPageTooLarge, figures{"0.50", 2 * memory, true}},
		"refusals until the end":          {46 * s, time.Hour, driver.ErrUnknown, figures{"unknown", 0, true}},
		"refusals that may hide a peak":   {10 * s, 40 * s, driver.ErrUnknown, figures{"0.50", 0, true}},
		"a refusal of the first question": {0, s, driver.ErrUnknown, figures{"0.50", 2 * memory, false}},
		"a refusal of the first login":    {0, s, driver.ErrLogin, figures{"0.50", 2 * memory, true}},
		"refusals for the first 10 s":     {0, 10 * s, driver.ErrUnknown, figures{"unknown", 0, true}},
		"an idle step":                    {20 * s, 26 * s, nil, figures{"0.45", 2 * memory, false}},
		"an idle step at the start":       {warmup, warmup + 6*s, nil, figures{"0.45", 2 * memory, false}},
		"a page that stands still":        {46 * s, time.Hour, nil, figures{"unknown", 0, true}},
	} {
		r := trial(t, time.Minute, 1, &node{edit: func(at time.Duration, r *driver.SelfReport) error {
			if tt.err == nil {
				*r.CPU -= (min(max(at, tt.from), tt.to) - tt.from) / 2
			}
			if tt.from <= at && at < tt.to {
				return tt.err
			}
			if at > 50*s {
				r.Resident *= 2
			}
			return nil
		}})
		got := figures{r.load(), optional.OrZero(r.Usage.MaxRSSBytes), len(r.Doubts) > 0 && r.Doubts[0].Partial}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestFailingNodeIsNotHammered(t *testing.T) {
	unauthorized := errors.Join(driver.ErrUnknown, &adminhttp.StatusError{Code: http.StatusUnauthorized})
	for name, tt := range map[string]struct {
		takes, from time.Duration
		err         error
		want        int // failed questions in ten minutes
	}{
		"a wrong password":                       {ms, 0, driver.ErrLogin, 4},
		"a wrong password for a page":            {ms, 0, unauthorized, 4},
		"a password that is changed":             {ms, time.Minute, unauthorized, 4},
		"a missing page":                         {ms, 0, driver.ErrUnknown, 10},
		"a slow page that breaks in the warm-up": {20 * ms, 30 * ms, io.EOF, 13},
	} {
		failed := 0
		trial(t, 10*time.Minute, 1, &node{takes: tt.takes, edit: func(at time.Duration, _ *driver.SelfReport) error {
			if at < tt.from {
				return nil
			}
			failed++
			return tt.err
		}})
		if diff := cmp.Diff(tt.want, failed); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// hanging never answers, and counts the calls that come meanwhile.
type hanging struct{ asked, meanwhile atomic.Int32 }

func (h *hanging) Name() string    { h.meanwhile.Add(h.asked.Load()); return "page" }
func (h *hanging) Admin() *url.URL { h.meanwhile.Add(h.asked.Load()); return nil }
func (h *hanging) Close()          {}

func (h *hanging) Ask(ctx context.Context) (driver.SelfReport, error) {
	h.asked.Add(1)
	<-ctx.Done()
	return driver.SelfReport{}, ctx.Err()
}

func TestNewsLeaveASourceAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var source hanging
		a := asking.Start([]asking.Node{{Source: &source}}, func() int64 { return 0 })
		defer a.Stop()
		synctest.Wait()
		if name := a.TakeNews()[0].Source; name != "page" {
			t.Errorf("the source is called %q", name)
		}
		if n := source.meanwhile.Load(); n > 0 {
			t.Errorf("%d calls during Ask", n)
		}
	})
}
