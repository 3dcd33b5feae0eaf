package usage

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/machine/cputime"
	"felix/latencydemo/internal/adminhttp"
	"felix/latencydemo/internal/measure/clock"
)

const (
	// partSeconds is the length of one request. An endpoint wants to know it in advance, and gives nothing if the request is
	// cancelled. So a profile is made of short parts, of which the last outlasts the load.
	partSeconds = 1
	partTimeout = partSeconds*time.Second + 30*time.Second
)

// endpoint samples a server through the handler of net/http/pprof, or one like it.
type endpoint struct {
	ctx     context.Context // cancelled at an interrupt
	address string
	trust   *tls.Config
	ended   chan struct{} // closed by end
	endOnce sync.Once
	asking  sync.WaitGroup
	taken   atomic.Int64 // samples
	failed  atomic.Bool

	// The result, which is complete when asking is done.
	parts []profilePiece
	err   error
}

// profileURL returns the URL of one part. address may name the server, the index of its profiles, or the CPU profile.
func profileURL(address string) (*url.URL, error) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, errors.New("the pprof endpoint is no URL") // err would show a password
	}
	switch u.Path = strings.TrimRight(u.Path, "/"); {
	case u.Path == "":
		u.Path = "/debug/pprof/profile"
	case strings.HasSuffix(u.Path, "/pprof"):
		u.Path += "/profile"
	}
	query := u.Query()
	query.Set("seconds", strconv.Itoa(partSeconds))
	u.RawQuery = query.Encode()
	return u, nil
}

func (e *endpoint) begin() error {
	u, err := profileURL(e.address)
	if err != nil {
		return err
	}
	e.asking.Go(func() {
		for now := clock.New().Now; ; {
			from := now()
			part, err := e.fetch(u)
			if err != nil {
				e.err = fmt.Errorf("the pprof endpoint at %s%s: %w", u.Host, u.Path, err)
				e.failed.Store(true)
				return
			}
			e.parts = append(e.parts, profilePiece{cputime.Span{From: from, To: now()}, part})
			e.taken.Add(cputime.SamplesIn(part))
			select {
			case <-e.ended:
				return
			default:
			}
		}
	})
	return nil
}

func (e *endpoint) samples() (n int64, growing bool) { return e.taken.Load(), !e.failed.Load() }

// fetch returns one part.
func (e *endpoint) fetch(u *url.URL) ([]byte, error) {
	ctx, cancel := context.WithTimeout(e.ctx, partTimeout)
	defer cancel()
	began := time.Now()
	body, err := adminhttp.Once(ctx, u, "*/*", adminhttp.New(e.trust).OrSystemRoots())
	switch status, refused := errors.AsType[*adminhttp.StatusError](err); {
	case refused:
		return nil, fmt.Errorf("%w: %q", err, status.Reason)
	case err != nil:
		return nil, err
	case time.Since(began) < partSeconds*time.Second/2: // asking again and again would be a load of its own
		return nil, errors.New("it answers at once, so it takes no profile")
	}
	return body, nil
}

func (e *endpoint) end() {
	e.endOnce.Do(func() { close(e.ended) })
	e.asking.Wait()
}

func (e *endpoint) profile() (*cputime.ServerProfile, cputime.Timeline, error) {
	if e.err != nil {
		return nil, nil, e.err
	}
	const what = "the answer of the pprof endpoint"
	joiner := cputime.Joiner{OfServer: true}
	for _, part := range e.parts {
		if err := joiner.Add(part.Data, part.During); err != nil {
			return nil, nil, fmt.Errorf("%s: %w", what, err)
		}
	}
	p, err := joiner.ServerProfile()
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", what, err)
	}
	return p, joiner.Timeline(), nil
}
