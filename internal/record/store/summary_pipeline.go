package store

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"sync"

	"felix/internal/record/runrecord"
	"felix/internal/small/textfile"
)

// chunkBytes is the size of the pieces that workers decode. It is large enough to make the hand-over
// cheap, and small enough to keep memory use within a few MiB.
const chunkBytes = 256 << 10

// readBufferBytes is the size of each read from the input.
const readBufferBytes = 64 << 10

// maxLineBytes is the longest line that readers accept. Records are much shorter. The limit keeps a stray binary file from
// exhausting memory.
const maxLineBytes = 8 << 20

var errLongLine = fmt.Errorf("longer than %d MiB", maxLineBytes>>20)

// lineParser decodes one line, as Parse does.
type lineParser func(line int, text []byte) (*runrecord.Record, error)

// readLines decodes the lines of r on all cores. It calls onRecord and onBadLine on the caller's
// goroutine, in file order, with 1-based line numbers. The caller may retain the records. All
// goroutines have exited when readLines returns.
func readLines(
	r io.Reader, name string, parse lineParser,
	onRecord func(line int, r *runrecord.Record) error, onBadLine func(*SyntaxError),
) error {
	workers := runtime.GOMAXPROCS(0)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel() // runs before running.Wait, so that an early return stops the goroutines

	p := newPipeline(workers)
	var readErr error // set before p.inOrder is closed
	running.Go(func() {
		defer close(p.inOrder)
		defer close(p.work)
		readErr = p.split(ctx, r)
	})
	for range workers {
		running.Go(func() {
			for c := range p.work {
				c.decode(parse)
			}
		})
	}
	for c := range p.inOrder {
		<-c.decoded
		if err := c.report(name, onRecord, onBadLine); err != nil {
			return err
		}
		p.recycle(c.text) // safe: the records do not point into the text
	}
	if readErr != nil {
		return fmt.Errorf("read %s: %w", name, readErr)
	}
	return nil
}

// A pipeline connects the goroutines of readLines. Each chunk goes to both work and inOrder, so the
// workers can finish in any order while the results are still reported in the order of the file.
type pipeline struct {
	work    chan *chunk // to the workers, which decode the chunks
	inOrder chan *chunk // to the caller's goroutine; its capacity limits the chunks in memory
	free    chan []byte // reusable text buffers; has room for every chunk in flight
}

func newPipeline(workers int) *pipeline {
	return &pipeline{
		work:    make(chan *chunk),
		inOrder: make(chan *chunk, 2*workers),
		free:    make(chan []byte, 3*workers+2),
	}
}

// split cuts r into chunks and submits them, until r ends or fails or ctx is cancelled.
func (p *pipeline) split(ctx context.Context, r io.Reader) error {
	br := bufio.NewReaderSize(textfile.NewReader(bufio.NewReaderSize(r, readBufferBytes)), readBufferBytes) // the decoder asks for only 4 KiB
	nextLine := 1
	for {
		c := &chunk{firstLine: nextLine, text: p.buffer(), decoded: make(chan struct{})}
		readErr := c.fill(br)
		nextLine += len(c.lines)
		if err := p.submit(ctx, c); err != nil { // even after an error, the lines read so far count
			return err
		}
		if errors.Is(readErr, io.EOF) {
			return nil
		}
		if readErr != nil {
			return readErr
		}
	}
}

// submit sends c first to inOrder and then to work.
func (p *pipeline) submit(ctx context.Context, c *chunk) error {
	for _, queue := range []chan *chunk{p.inOrder, p.work} {
		select {
		case queue <- c:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// buffer returns an empty buffer for the text of a chunk.
func (p *pipeline) buffer() []byte {
	select {
	case text := <-p.free:
		return text
	default:
		return make([]byte, 0, chunkBytes+chunkBytes/4) // extra room for the line that crosses chunkBytes
	}
}

// recycle offers a buffer for reuse. It never blocks.
func (p *pipeline) recycle(text []byte) {
	select {
	case p.free <- text[:0]:
	default:
	}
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
	record   *runrecord.Record
	err      error
}

// fill appends lines until the chunk holds at least chunkBytes. It returns io.EOF after the last line.
func (c *chunk) fill(br *bufio.Reader) error {
	for len(c.text) < chunkBytes {
		if err := c.appendLine(br); err != nil {
			return err
		}
	}
	return nil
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
		if text := bytes.TrimSpace(c.text[line.from:line.to]); len(text) > 0 {
			line.record, line.err = parse(c.firstLine+i, text)
		}
	}
}

// report passes the decoded lines to the callbacks of readLines, up to the first error from onRecord.
func (c *chunk) report(name string, onRecord func(int, *runrecord.Record) error, onBadLine func(*SyntaxError)) error {
	for i, line := range c.lines {
		number := c.firstLine + i
		switch {
		case line.err != nil && onBadLine != nil:
			onBadLine(&SyntaxError{Name: name, Line: number, Err: line.err})
		case line.record != nil:
			if err := onRecord(number, line.record); err != nil {
				return err
			}
		}
	}
	return nil
}
