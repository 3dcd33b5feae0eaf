// This file is added to Felix's client by an overlay, with the edits of blindEdits. blind_test.go says what each mistake is.
package client

import (
	"os"
	"time"
)

var blindMistake = os.Getenv("PLANTED_MISTAKE")

func (w *worker) mistakeAfterWrite() {
	if blindMistake == "stop-and-wait" {
		for _, f := range w.group {
			if !f.streamCheck { // which has no Ack
				_ = f.first.Wait(w.publisher.unaborted) // the caller of Publish gets the outcome
			}
		}
	}
}

// nextLook returns a channel that tells Next when to look at the queue again.
func (q *frameQueue) nextLook() <-chan struct{} {
	if blindMistake != "poll-queue" {
		return q.changed
	}
	const pollInterval = 5 * time.Millisecond
	due := make(chan struct{})
	time.AfterFunc(pollInterval, func() { close(due) })
	return due
}

func (f *frameReader) mistakeInLargeFrame() {
	if blindMistake == "max-buffer" {
		f.large.body = make([]byte, f.maxBody)
	}
}
