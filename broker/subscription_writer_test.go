package broker

import (
	"testing"
	"testing/synctest"
	"time"
)

// A frame that is written inline waits for nothing, not even for a client that acknowledges nothing. So now and then one
// must go through the writer, which waits.
func TestInlineWritesAreBounded(t *testing.T) { synctest.Test(t, inlineWritesAreBounded) }

func inlineWritesAreBounded(t *testing.T) {
	b := testBroker(t, Config{EventBatchMaxDelay: -1}, 1)
	writes, inline, most := 0, 0, 0
	sink := &testSink{
		write: func(int) error { writes, inline = writes+1, 0; return nil },
		try:   func(n int) error { inline += n; most = max(most, inline); return nil },
	}
	sub := addTestSubscription(b, b.streamList[0], sink, true)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		sub.run()
	}()
	const messages, size = 200, 1000
	for i := range uint64(messages) {
		offer(sub, testBatch(&b.pool, i, 1, size), &waiter{})
		time.Sleep(10 * time.Millisecond) // ten round trips, so that each message is alone
	}
	sub.drain()
	<-ended
	if writes == 0 || most < maxInlineBytes || most > maxInlineBytes+maxInlineFrame {
		t.Errorf("%d writes waited, and up to %d bytes were written inline between them: want %d", writes, most, maxInlineBytes)
	}
}
