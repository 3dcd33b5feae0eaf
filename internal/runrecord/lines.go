package runrecord

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"runtime"
	"sync"
)

// chunkBytes is the size of the pieces that workers decode. It is large enough to make handing over cheap, and small
// enough to keep the memory in use within a few MiB.
const chunkBytes = 256 << 10

// ReadSummaries reads records faster than Read, for files of gigabytes. It skips the large members, such as Subscribers and
// Conns: see summary. It reports the same lines as bad, except that it misses wrong types in the skipped members. The maps in
// Config are shared between records and must not be changed.
func ReadSummaries(r io.Reader, name string, each func(line int, r *Record) error, bad func(*SyntaxError)) error {
	configs := &configCache{known: map[string]Config{}}
	return readLines(r, name, func(text []byte) (*Record, error) { return parseSummary(text, configs) }, each, bad)
}

// lineParser decodes one line, as Parse does.
type lineParser func(text []byte) (*Record, error)

// readLines decodes lines on all cores. It calls each and bad on the caller's goroutine, in the order of the lines, which count
// from 1. The caller may keep the records. All goroutines have ended when it returns.
func readLines(r io.Reader, name string, parse lineParser, each func(line int, r *Record) error, bad func(*SyntaxError)) error {
	workers := runtime.GOMAXPROCS(0)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel() // runs first

	// Each chunk goes to two channels: to the workers, which decode it, and to this goroutine, which takes the chunks in
	// the file's order and waits for each to be decoded. The capacity of inOrder limits the number of chunks in memory.
	work := make(chan *chunk)
	inOrder := make(chan *chunk, 2*workers)
	free := make(chan []byte, 3*workers+2) // text buffers to use again, with room for those of all chunks
	var readErr error                      // set before inOrder is closed
	running.Go(func() {
		defer close(inOrder)
		defer close(work)
		readErr = split(ctx, r, free, inOrder, work)
	})
	for range workers {
		running.Go(func() {
			for c := range work {
				c.decode(parse)
			}
		})
	}
	for c := range inOrder {
		<-c.decoded
		for i, line := range c.lines {
			switch {
			case line.err != nil && bad != nil:
				bad(&SyntaxError{Name: name, Line: c.first + i, Err: line.err})
			case line.record != nil:
				if err := each(c.first+i, line.record); err != nil {
					return err
				}
			}
		}
		select {
		case free <- c.text[:0]: // the records have copies of their text
		default:
		}
	}
	if readErr != nil {
		return fmt.Errorf("read %s: %w", name, readErr)
	}
	return nil
}

// chunk holds some whole lines of a file.
type chunk struct {
	first   int // number of the first line
	text    []byte
	lines   []chunkLine
	decoded chan struct{} // closed by the worker when all lines are decoded
}

// chunkLine is one line and its result. For an empty line both record and err are nil.
type chunkLine struct {
	from, to int // position in the chunk's text
	record   *Record
	err      error
}

// split cuts r into chunks, and sends each of them to inOrder and then to work. It reuses buffers from free.
func split(ctx context.Context, r io.Reader, free <-chan []byte, inOrder, work chan<- *chunk) error {
	br := bufio.NewReaderSize(r, 64<<10)
	for next := 1; ; {
		c := &chunk{first: next, decoded: make(chan struct{})}
		select {
		case c.text = <-free:
		default:
			c.text = make([]byte, 0, chunkBytes+chunkBytes/4)
		}
		var err error
		for len(c.text) < chunkBytes && err == nil {
			err = c.appendLine(br)
		}
		next += len(c.lines)
		if len(c.lines) > 0 {
			for _, to := range []chan<- *chunk{inOrder, work} {
				select {
				case to <- c:
				case <-ctx.Done():
					return ctx.Err()
				}
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// appendLine appends the next line to the chunk. If the line is too long, it is skipped, and its err is set. appendLine
// returns only errors of the reader, and io.EOF after the last line.
func (c *chunk) appendLine(br *bufio.Reader) error {
	line := chunkLine{from: len(c.text)}
	for {
		part, err := br.ReadSlice('\n')
		if line.err == nil {
			c.text = append(c.text, part...)
			if len(c.text)-line.from > maxLine {
				line.err = errLongLine
				c.text = c.text[:line.from]
			}
		}
		if errors.Is(err, bufio.ErrBufferFull) {
			continue
		}
		line.to = len(c.text)
		c.lines = append(c.lines, line)
		return err
	}
}

// decode decodes all lines of the chunk.
func (c *chunk) decode(parse lineParser) {
	defer close(c.decoded)
	for i := range c.lines {
		line := &c.lines[i]
		if line.err != nil {
			continue
		}
		text := c.text[line.from:line.to]
		if c.first+i == 1 {
			text = bytes.TrimPrefix(text, []byte(byteOrderMark))
		}
		if text = bytes.TrimSpace(text); len(text) > 0 {
			line.record, line.err = parse(text)
		}
	}
}

// ParseSummary decodes one line without the members that ReadSummaries skips.
func ParseSummary(line []byte) (*Record, error) {
	return parseSummary(line, &configCache{known: map[string]Config{}})
}

func parseSummary(line []byte, configs *configCache) (*Record, error) {
	s := summary{Config: cachedConfig{cache: configs}}
	err := json.Unmarshal(line, &s)
	if err != nil || s.Schema != Schema {
		// In another schema any member may have another type. So the schema is the better explanation.
		if schemaErr := checkSchema(line, Schema); schemaErr != nil {
			return nil, schemaErr
		}
		return nil, err
	}
	if err := s.Case.check(); err != nil {
		return nil, err
	}
	s.Record.Config = s.Config.value
	return &s.Record, nil
}

// summary decodes a Record without its large members. The fields with the same JSON names hide them from the decoder.
type summary struct {
	Record
	Subscribers skipped `json:"subscribers"`
	Intervals   skipped `json:"intervals"`
	Conns       skipped `json:"conns"`
	Checkpoints skipped `json:"checkpoints"`
	Wakeups     skipped `json:"wakeups"`
	Stages      skipped `json:"stages"`

	Config cachedConfig `json:"config"`
}

// skipped accepts any JSON value and stores nothing.
type skipped struct{}

func (*skipped) UnmarshalJSON([]byte) error { return nil }

// Summary returns a copy of the record as ReadSummaries would read it.
func (r *Record) Summary() *Record {
	s := *r
	// These are the members that summary skips.
	s.Subscribers, s.Intervals, s.Conns, s.Checkpoints, s.Wakeups, s.Stages = nil, nil, nil, nil, nil, nil
	return &s
}

// cachedConfig is a Config that is decoded once for all records that have the same one. A file has only a few different
// ones, and they make up a fifth of its text.
type cachedConfig struct {
	value Config
	cache *configCache
}

func (c *cachedConfig) UnmarshalJSON(text []byte) (err error) {
	c.value, err = c.cache.decode(text)
	return err
}

// mostConfigs is the most entries in the cache. Further configs are decoded each time.
const mostConfigs = 512

// configCache is shared by the workers.
type configCache struct {
	mu    sync.RWMutex
	known map[string]Config // by its JSON text
}

func (c *configCache) decode(text []byte) (Config, error) {
	c.mu.RLock()
	config, ok := c.known[string(text)]
	c.mu.RUnlock()
	if ok {
		return config, nil
	}
	if err := json.Unmarshal(text, &config); err != nil {
		return Config{}, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.known) < mostConfigs {
		c.known[string(text)] = config
	}
	return config, nil
}
