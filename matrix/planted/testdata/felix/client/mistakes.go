// This file is added to Felix's client by an overlay, with the edits of mistakeEdits. mistakes_test.go says what each mistake is.
package client

import (
	"crypto/sha512"
	"os"
	"slices"
	"sync"
	"sync/atomic"
)

var keepsFrames = os.Getenv("PLANTED_MISTAKE") == "client-keeps"

var (
	frameStartsMu sync.Mutex
	frameStarts   [][]byte
)

var (
	copiesFrames = os.Getenv("PLANTED_MISTAKE") == "client-copies"
	lastCopy     atomic.Pointer[[]byte]
)

func copyFrame(frame []byte) { lastCopy.Store(new(slices.Clone(frame))) }

var signsFrames = os.Getenv("PLANTED_MISTAKE") == "client-signs"

func signFrame(frame []byte) {
	sum := sha512.Sum512(frame)
	lastCopy.Store(new(sum[:]))
}

func mistakeInFrame(frame []byte) {
	if signsFrames {
		signFrame(frame)
	}
	if copiesFrames {
		copyFrame(frame)
	}
	if keepsFrames {
		frameStartsMu.Lock()
		defer frameStartsMu.Unlock()
		frameStarts = append(frameStarts, slices.Clone(frame[:min(len(frame), 2000)]))
	}
}
