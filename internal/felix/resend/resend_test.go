package resend_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"felix/internal/felix/resend"
	_ "felix/internal/testkit/hermetic"
)

// A pipe takes so many bytes, and then fails.
type pipe struct {
	mu     sync.Mutex
	room   int
	got    []byte
	closed bool
}

var errBroken = errors.New("broken")

func (p *pipe) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := min(len(b), p.room-len(p.got))
	if p.got = append(p.got, b[:n]...); n < len(b) {
		return n, errBroken
	}
	return n, nil
}

func (p *pipe) TryWriteAll(b []byte) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.got)+len(b) > p.room {
		return errBroken
	}
	p.got = append(p.got, b...)
	return nil
}

func (p *pipe) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	return nil
}

// The receiver reads a random part of what each stream has taken, before that is replaced.
func TestBytesArriveOnceAndInOrder(t *testing.T) {
	for seed := range uint64(60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, writer := rand.New(rand.NewPCG(seed, 0)), rand.New(rand.NewPCG(seed, 1))
				want := make([]byte, r.IntN(1<<20))
				_, _ = rand.NewChaCha8([32]byte{byte(seed)}).Read(want)
				budget := &resend.Budget{Max: r.Int64N(300 << 10)}
				p := &pipe{room: r.IntN(200 << 10)}
				w := resend.NewWriter(p, budget, true)
				go func() {
					defer w.Close()
					for rest := want; len(rest) > 0; {
						next := rest[:1+writer.IntN(min(len(rest), 1<<writer.IntN(19)))]
						if rest = rest[len(next):]; len(next) > 1000 || w.TryWriteAll(next) != nil {
							_, _ = w.Write(next) // the comparison shows a failure
						}
					}
				}()
				var got []byte
				for synctest.Wait(); !p.closed; synctest.Wait() {
					if most := max(budget.Max, resend.Floor) + 80<<10; budget.Held() > most {
						t.Fatalf("%d bytes are kept, want at most %d", budget.Held(), most)
					}
					got = append(got, p.got[:r.IntN(len(p.got)+1)]...)
					if p = (&pipe{room: r.IntN(400 << 10)}); !w.Resume(p, uint64(len(got))) {
						t.Fatalf("it cannot go on after %d bytes", len(got))
					}
				}
				got = append(got, p.got...)
				if w.Confirm(uint64(len(got))); !bytes.Equal(got, want) || !w.Confirmed() || budget.Held() != 0 {
					t.Errorf("got %d bytes of %d, or others, and %d are still kept", len(got), len(want), budget.Held())
				}
			})
		})
	}
}

func TestAFullBudget(t *testing.T) {
	const size = 1 << 20
	type outcome struct{ Written, HasFirst, HasLatest bool }
	for lossless, want := range map[bool]outcome{true: {false, true, true}, false: {true, false, true}} {
		synctest.Test(t, func(t *testing.T) {
			budget, p := &resend.Budget{Max: 1}, &pipe{room: size}
			w, done := resend.NewWriter(p, budget, lossless), make(chan error, 1)
			go func() {
				_, err := w.Write(make([]byte, size))
				done <- err
			}()
			synctest.Wait()
			if diff := cmp.Diff(want, outcome{len(done) > 0, w.Has(0), w.Has(uint64(len(p.got) - resend.Floor))}); diff != "" {
				t.Errorf("lossless %v (-want +got):\n%s", lossless, diff)
			}
			if w.End(errBroken); errors.Is(<-done, errBroken) != lossless || budget.Held() != 0 {
				t.Errorf("lossless %v: the end has not failed a waiting write, or has left %d bytes", lossless, budget.Held())
			}
		})
	}
}
