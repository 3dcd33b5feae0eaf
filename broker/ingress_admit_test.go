package broker

import (
	"math/rand/v2"
	"testing"
)

// TestBudget takes and returns random amounts and compares the budget with a simple model of which
// publishes overtook the first waiting one.
func TestBudget(t *testing.T) {
	type holder struct {
		size     int64
		overtook uint64
		before   bool // did not overtake the present first in the line
	}
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		b := budget{max: int64(50 + rng.IntN(200))}
		var holders []*holder
		var line []*admissionWait
		old := func() (n int64) { // bytes that the first in the line waits for
			for _, h := range holders {
				if h.before {
					n += h.size
				}
			}
			return n
		}
		newFirst := func() {
			for _, h := range holders {
				h.before = true
			}
		}
		blocked := func() bool { return len(line) > 0 && !b.fits(old(), line[0].batch.ingress.held) }
		admitted := func() {
			for a, overtook := b.grantNext(); a != nil; a, overtook = b.grantNext() {
				size := a.batch.ingress.held
				if a == line[0] {
					line = line[1:]
					holders = append(holders, &holder{size: size, overtook: overtook})
					newFirst()
					continue
				}
				if !blocked() {
					t.Fatalf("seed %d: %d bytes went past %d, which only those that went past keep waiting", seed, size, line[0].batch.ingress.held)
				}
				for i := range line {
					if line[i] == a {
						line = append(line[:i:i], line[i+1:]...)
						break
					}
				}
				holders = append(holders, &holder{size: size, overtook: overtook})
			}
		}
		for step := range 500 {
			size := int64(1 + rng.IntN(60))
			if rng.IntN(15) == 0 {
				size = b.max/2 + int64(rng.IntN(200)) // sometimes more than the whole budget
			}
			switch k := rng.IntN(10); {
			case k < 5:
				want := b.fits(b.held, size) && (len(line) == 0 || blocked())
				if got := b.mayTake(size); got != want {
					t.Fatalf("seed %d, step %d: mayTake(%d) is %v, want %v; %d of %d held, %d in line", seed, step, size, got, want, b.held, b.max, len(line))
				}
				if want {
					holders = append(holders, &holder{size: size, overtook: b.take(size), before: len(line) == 0})
					break
				}
				a := &admissionWait{batch: new(batch)}
				a.batch.ingress.held = size
				b.joinLine(a)
				if line = append(line, a); len(line) == 1 {
					newFirst()
				}
			case k < 9 && len(holders) > 0:
				i := rng.IntN(len(holders))
				h := holders[i]
				holders = append(holders[:i:i], holders[i+1:]...)
				b.release(h.size, h.overtook)
				admitted()
			case k == 9 && len(line) > 0: // a waiting publish gives up
				i := rng.IntN(len(line))
				b.leaveLine(line[i])
				line = append(line[:i:i], line[i+1:]...)
				if i == 0 {
					newFirst()
				}
				admitted()
			}
			held := int64(0)
			for _, h := range holders {
				held += h.size
			}
			if held != b.held || held > b.max && len(holders) > 1 || b.line.Len() != len(line) {
				t.Fatalf("seed %d, step %d: %d held by %d, counted %d of %d; %d in line, counted %d", seed, step, held, len(holders), b.held, b.max, len(line), b.line.Len())
			}
			if len(line) > 0 && b.fits(b.held, line[0].batch.ingress.held) {
				t.Fatalf("seed %d, step %d: %d held of %d, and %d waits", seed, step, b.held, b.max, line[0].batch.ingress.held)
			}
		}
		for len(holders) > 0 {
			b.release(holders[0].size, holders[0].overtook)
			holders = holders[1:]
			admitted()
		}
		if b.held != 0 || len(line) != 0 {
			t.Errorf("seed %d: %d held, %d wait for ever", seed, b.held, len(line))
		}
	}
}
