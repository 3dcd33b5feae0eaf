package usage

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"runtime/pprof"
	"time"

	"felix/internal/machine/cputime"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/trial/runplan"
)

// The Felix broker takes its CPU profile in pieces, so that a slow moment can be looked up in it. The runner joins them after
// the trial, because that takes long after hours.

// profilePieces names the file of the pieces.
const profilePieces runplan.Profile = "cpu-pieces"

// pieceLength is as long as the parts from an endpoint. Each piece costs the broker a few milliseconds, which no piece covers.
const pieceLength = partSeconds * time.Second

// profilePiece is a CPU profile with the period of its samples.
type profilePiece struct {
	During cputime.Span
	Data   []byte
}

// startPieces begins to write pieces to w. stop writes the last one.
func startPieces(w io.Writer) (stop func() error, err error) {
	var taken bytes.Buffer
	if err := pprof.StartCPUProfile(&taken); err != nil {
		return nil, err
	}
	now, encoder := clock.New().Now, json.NewEncoder(w)
	from := now()
	stopped, result := make(chan struct{}), make(chan error, 1)
	go func() {
		var err error
		for last := false; !last && err == nil; {
			select {
			case <-stopped:
				last = true
			case <-time.After(pieceLength):
			}
			piece := profilePiece{During: cputime.Span{From: from, To: now()}}
			pprof.StopCPUProfile()
			piece.Data = taken.Bytes()
			err = encoder.Encode(piece)
			if taken.Reset(); !last && err == nil {
				err = pprof.StartCPUProfile(&taken)
				from = now()
			}
		}
		result <- err
	}()
	return func() error {
		close(stopped)
		return <-result
	}, nil
}

// PieceCounter counts the samples that a Felix broker has stored in Dir while it runs.
type PieceCounter struct {
	Dir string

	read    int64 // bytes of the file
	samples int64
}

// Samples returns the samples so far, and false if the broker takes no profile.
func (c *PieceCounter) Samples() (n int64, growing bool) {
	file, err := os.Open(filepath.Join(c.Dir, profilePieces.FileName(runplan.ProcessBroker)+PartSuffix))
	if err != nil {
		return c.samples, false
	}
	defer func() { _ = file.Close() }() // only read
	from := c.read
	for decoder := json.NewDecoder(io.NewSectionReader(file, from, math.MaxInt64-from)); ; {
		var piece profilePiece
		if decoder.Decode(&piece) != nil { // the next piece is not complete yet
			return c.samples, true
		}
		c.read, c.samples = from+decoder.InputOffset(), c.samples+cputime.SamplesIn(piece.Data)
	}
}

// JoinBrokerProfile replaces the pieces that a Felix broker has left in dir by its CPU profile. It returns nil if there are none.
func JoinBrokerProfile(dir string) (cputime.Timeline, error) {
	name := filepath.Join(dir, profilePieces.FileName(runplan.ProcessBroker))
	file, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	joiner, err := readPieces(bufio.NewReader(file))
	if err = errors.Join(err, file.Close(), os.Remove(name)); err != nil {
		return nil, err
	}
	data, err := joiner.Bytes()
	if err != nil {
		return nil, err
	}
	return joiner.Timeline(), os.WriteFile(filepath.Join(dir, runplan.ProfileCPU.FileName(runplan.ProcessBroker)), data, 0o600)
}

func readPieces(r io.Reader) (*cputime.Joiner, error) {
	joiner := &cputime.Joiner{}
	for decoder := json.NewDecoder(r); ; {
		var piece profilePiece
		err := decoder.Decode(&piece)
		if errors.Is(err, io.EOF) {
			return joiner, nil
		}
		if err == nil {
			err = joiner.Add(piece.Data, piece.During)
		}
		if err != nil {
			return nil, err
		}
	}
}
