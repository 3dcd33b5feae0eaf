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

// ReadSummaries is a faster Read for record files that run to gigabytes. It skips the large fields of each record, such as
// Subscribers and Conns (see summary), and so does not detect type errors inside these fields. The maps in Config are shared
// between records and must not be modified.
func ReadSummaries(r io.Reader, name string, onRecord func(line int, r *Record) error, onBadLine func(*SyntaxError)) error {
	configs := &configCache{byText: map[string]Config{}}
	return readLines(r, name, func(text []byte) (*Record, error) { return parseSummary(text, configs) }, onRecord, onBadLine)
}

// chunkBytes is the size of the pieces that workers decode. It is large enough to make the hand-over cheap, and small enough
// to keep memory use within a few MiB.
const chunkBytes = 256 << 10

// lineParser decodes one line, as Parse does.
type lineParser func(text []byte) (*Record, error)

// readLines decodes the lines of r on all cores. It calls onRecord and onBadLine on the caller's goroutine, in file order,
// with 1-based line numbers. The caller may retain the records. All goroutines have exited when readLines returns.
func readLines(
	r io.Reader, name string, parse lineParser, onRecord func(line int, r *Record) error, onBadLine func(*SyntaxError),
) error {
	workers := runtime.GOMAXPROCS(0)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel() // runs before running.Wait, so that an early return stops the goroutines

	// Each chunk goes to two channels: to the workers, which decode it, and to this goroutine, which takes the chunks in
	// the file's order and waits for each to be decoded. The capacity of inOrder limits the number of chunks in memory.
	work := make(chan *chunk)
	inOrder := make(chan *chunk, 2*workers)
	free := make(chan []byte, 3*workers+2) // reusable text buffers; large enough for every chunk in flight
	var readErr error                      // set before inOrder is closed
	running.Go(func() {
		defer close(inOrder)
		defer close(work)
		readErr = splitIntoChunks(ctx, r, free, inOrder, work)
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
			case line.err != nil && onBadLine != nil:
				onBadLine(&SyntaxError{Name: name, Line: c.firstLine + i, Err: line.err})
			case line.record != nil:
				if err := onRecord(c.firstLine+i, line.record); err != nil {
					return err
				}
			}
		}
		select {
		case free <- c.text[:0]: // safe to reuse: the records do not point into the buffer
		default:
		}
	}
	if readErr != nil {
		return fmt.Errorf("read %s: %w", name, readErr)
	}
	return nil
}

// chunk is a run of whole lines that one worker decodes.
type chunk struct {
	firstLine int // 1-based line number of lines[0]
	text      []byte
	lines     []chunkLine
	decoded   chan struct{} // closed by the worker when all lines are decoded
}

// chunkLine is one line and its result. For an empty line both record and err are nil.
type chunkLine struct {
	from, to int // the line is chunk.text[from:to]
	record   *Record
	err      error
}

// splitIntoChunks cuts r into chunks and sends each chunk first to inOrder and then to work. It reuses buffers from free.
func splitIntoChunks(ctx context.Context, r io.Reader, free <-chan []byte, inOrder, work chan<- *chunk) error {
	br := bufio.NewReaderSize(r, 64<<10)
	for nextLine := 1; ; {
		c := &chunk{firstLine: nextLine, decoded: make(chan struct{})}
		select {
		case c.text = <-free:
		default:
			c.text = make([]byte, 0, chunkBytes+chunkBytes/4) // extra room for the line that crosses chunkBytes
		}
		var err error
		for len(c.text) < chunkBytes && err == nil {
			err = c.appendLine(br)
		}
		nextLine += len(c.lines)
		if len(c.lines) > 0 {
			for _, queue := range []chan<- *chunk{inOrder, work} {
				select {
				case queue <- c:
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

// appendLine appends the next line of br to the chunk. The text of an overlong line is discarded, and the line's err is set.
// appendLine returns only read errors, including io.EOF after the last line.
func (c *chunk) appendLine(br *bufio.Reader) error {
	line := chunkLine{from: len(c.text)}
	for {
		part, err := br.ReadSlice('\n')
		if line.err == nil {
			c.text = append(c.text, part...)
			if len(c.text)-line.from > maxLineBytes {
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
		if c.firstLine+i == 1 {
			text = bytes.TrimPrefix(text, []byte(byteOrderMark))
		}
		if text = bytes.TrimSpace(text); len(text) > 0 {
			line.record, line.err = parse(text)
		}
	}
}

// ParseSummary decodes one line without the fields that ReadSummaries skips.
func ParseSummary(line []byte) (*Record, error) {
	return parseSummary(line, &configCache{byText: map[string]Config{}})
}

func parseSummary(line []byte, configs *configCache) (*Record, error) {
	s := summary{Config: cachedConfig{cache: configs}}
	err := json.Unmarshal(line, &s)
	if err != nil || s.Schema != Schema {
		// Prefer the schema error: a different schema would also explain any type error.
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

// summary decodes a Record without its large fields. The outer fields shadow the Record fields that have the same JSON
// names.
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
	// Keep this list in sync with the skipped fields of summary.
	s.Subscribers, s.Intervals, s.Conns, s.Checkpoints, s.Wakeups, s.Stages = nil, nil, nil, nil, nil, nil
	return &s
}

// cachedConfig decodes each distinct Config only once. A file contains only a few distinct configs, but their repetitions
// make up a fifth of its text.
type cachedConfig struct {
	value Config
	cache *configCache
}

func (c *cachedConfig) UnmarshalJSON(text []byte) (err error) {
	c.value, err = c.cache.decode(text)
	return err
}

// maxCachedConfigs limits the size of a configCache. Further configs are decoded every time.
const maxCachedConfigs = 512

// configCache maps JSON text to the decoded Config. It is safe for concurrent use.
type configCache struct {
	mu     sync.RWMutex
	byText map[string]Config
}

func (c *configCache) decode(text []byte) (Config, error) {
	c.mu.RLock()
	config, ok := c.byText[string(text)]
	c.mu.RUnlock()
	if ok {
		return config, nil
	}
	if err := json.Unmarshal(text, &config); err != nil {
		return Config{}, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.byText) < maxCachedConfigs {
		c.byText[string(text)] = config
	}
	return config, nil
}
