package broker

import (
	"log/slog"
	"testing"
)

// A dead client's window never fills. Its writer seemed to lack only a processor, so the publisher yielded after every message,
// and sound subscribers lost a part of a burst.
func TestDeadSubscriberStopsAskingForTurns(t *testing.T) {
	const messages = 2000
	b := testBroker(t, Config{SubscriberLaneQueueDepth: 1, Logger: slog.New(slog.DiscardHandler)}, 1)
	st := b.streamList[0]
	sub := addTestSubscription(b, st, &testSink{credit: true}, true) // without a writer
	defer sub.finish()
	defer sub.close()
	turns := 0
	for offset := range uint64(messages) {
		batch := testBatch(&b.pool, offset, 1, 256)
		st.publish(batch, new(waiter))
		if batch.release(); st.writerNeedsTurn.Swap(false) {
			turns++
		}
	}
	if turns == 0 || turns > maxTurnsAsked {
		t.Errorf("%d turns in %d messages, want 1 to %d", turns, messages, maxTurnsAsked)
	}
}
