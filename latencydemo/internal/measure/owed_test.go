package measure

import (
	"math/rand/v2"
	"reflect"
	"testing"
)

func TestOwedMessagesAreSkippedAndPublished(t *testing.T) {
	const tag, publisher, stream, messages = 7, 2, 1, 200
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		sender, err := NewSender(SenderConfig{Tag: tag, Publisher: publisher, Streams: 2, PayloadLen: 64})
		if err != nil {
			t.Fatal(err)
		}
		sender.Mark()
		var failures Failures
		var arriving [][]byte
		var want []SeqRange
		for seq := range uint64(messages) {
			payload := make([]byte, 64)
			batch := sender.Stamp(stream, [][]byte{payload}, 1, 1)
			failed := random.IntN(3) == 0
			if failed {
				failures.Record(publisher, batch)
			}
			if random.IntN(2) == 0 || seq == messages-1 {
				arriving = append(arriving, payload, payload)
			} else if !failed {
				want = append(want, SeqRange{First: seq, Last: seq})
			}
		}
		random.Shuffle(len(arriving), reflect.Swapper(arriving))
		skips := &Skips{Tag: tag}
		skips.Record(arriving)
		if got := skips.Missing().Without(failures.ByStream()[stream]); !reflect.DeepEqual(got, Seqs{publisher: normalize(want)}) {
			t.Errorf("seed %d: owed %v, want %v", seed, got, normalize(want))
		}
	}
}
