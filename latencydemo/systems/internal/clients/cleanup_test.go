package clients

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestUntilAnswered(t *testing.T) {
	const deadline = time.Minute
	for interruptAt, want := range map[time.Duration]time.Duration{0: answerGrace, time.Second: time.Second + answerGrace, time.Hour: deadline} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			ctx, interrupt := context.WithTimeout(t.Context(), deadline)
			defer interrupt()
			time.AfterFunc(interruptAt, interrupt)
			lasting, cancel := UntilAnswered(ctx)
			defer cancel()
			if <-lasting.Done(); time.Since(began) != want {
				t.Errorf("interrupted at %v: ended at %v, want %v", interruptAt, time.Since(began), want)
			}
		})
	}
}
