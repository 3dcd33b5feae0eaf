// A minimal server for Redis's PUBLISH, SUBSCRIBE and PSUBSCRIBE PREFIX*, on which the gate is tested. Without more flags it is sound, and
// defects.go, mistakes.go, blind.go and lasting.go have what can be planted in it:
//
//	server --port PORT --fault lose --every 5 --starts /tmp/starts
package main

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	_ "net/http/pprof"
	"slices"
	"strconv"
	"strings"
	"sync"
)

var (
	port      = flag.String("port", "", "port at which to listen, on 127.0.0.1")
	pprofPort = flag.String("pprof", "", "port of a pprof endpoint (default: none)")
	patterns  = flag.Bool("patterns", true, "know PSUBSCRIBE")
	stores    = flag.Bool("store", false, "keep all messages, and answer LRANGE CHANNEL with them, for the final read of ../bench")
)

const connBuffer = 64 << 10 // bytes, in each direction

type client struct {
	out                *bufio.Writer
	pending            bool // whether it is in unflushed
	channels, patterns []string
}

var (
	mu          sync.Mutex // guards these and every client
	subscribers = map[string][]*client{}
	byPattern   = map[string][]*client{}
	unflushed   []*client
	stored      = map[string][][]byte{}
)

func main() {
	flag.Parse()
	if *port == "" || flag.NArg() > 0 {
		log.Fatal("want --port PORT and no arguments; --help lists the flags")
	}
	plant()
	if *pprofPort != "" {
		go func() { log.Fatal(http.ListenAndServe("127.0.0.1:"+*pprofPort, nil)) }()
	}
	l, err := net.Listen("tcp", "127.0.0.1:"+*port)
	for err == nil {
		var conn net.Conn
		if conn, err = l.Accept(); err == nil {
			go serve(conn)
		}
	}
	log.Fatal(err)
}

func serve(conn net.Conn) {
	defer conn.Close()
	c, in := &client{out: bufio.NewWriterSize(conn, connBuffer)}, bufio.NewReaderSize(flushFirst{delayed(conn)}, connBuffer)
	defer mistakeInAccept(conn)()
	var args [][]byte
	for {
		var err error
		args, err = readCommand(in, args)
		lockFor(args)
		if err == nil {
			c.execute(args)
			mistakeAfterCommand(in)
		} else {
			c.leave()
		}
		mu.Unlock()
		if err != nil {
			return
		}
	}
}

// flushFirst sends what waits to be sent before it waits for input.
type flushFirst struct{ io.Reader }

func (r flushFirst) Read(p []byte) (int, error) {
	mu.Lock()
	flushOrLinger()
	mu.Unlock()
	return r.Reader.Read(p)
}

// readCommand reads an array of strings into the buffers of the previous one.
func readCommand(in *bufio.Reader, args [][]byte) ([][]byte, error) {
	n, err := readLength(in)
	if err != nil || n == 0 {
		return nil, io.ErrUnexpectedEOF
	}
	args = slices.Grow(args[:0], n)[:n]
	for i := range args {
		if n, err = readLength(in); err != nil {
			return nil, err
		}
		args[i] = slices.Grow(args[i][:0], n+2)[:n]
		if err := readArgument(in, args[i][:n+2]); err != nil {
			return nil, err
		}
	}
	return args, nil
}

func readLength(in *bufio.Reader) (int, error) {
	line, err := in.ReadSlice('\n')
	if err != nil || len(line) < 4 {
		return 0, io.ErrUnexpectedEOF
	}
	n, err := strconv.ParseUint(string(line[1:len(line)-2]), 10, 24)
	return int(n), err
}

func (c *client) execute(args [][]byte) {
	switch name := strings.ToLower(string(args[0])); {
	case name == "publish" && len(args) == 3:
		if publishBadly(args[1], args[2]) {
			c.acknowledgeBadly(receivers(args[1]), args[2])
		} else {
			fmt.Fprint(c.writer(), "-ERR planted refusal\r\n")
		}
	case name == "lrange" && len(args) > 1 && *stores:
		if *fault != "unreadable" {
			c.list(stored[string(args[1])])
		}
	case name == "subscribe":
		c.channels = c.subscribe(name, subscribers, c.channels, args[1:])
	case name == "psubscribe" && *patterns:
		c.patterns = c.subscribe(name, byPattern, c.patterns, args[1:])
	case name == "ping":
		fmt.Fprint(c.writer(), "+PONG\r\n")
	default:
		fmt.Fprint(c.writer(), "-ERR unknown command\r\n")
	}
}

// subscribe enters the client in table under each of the names, and returns own with them.
func (c *client) subscribe(command string, table map[string][]*client, own []string, names [][]byte) []string {
	sinceSubscription = 0
	for _, name := range names {
		own, table[string(name)] = append(own, string(name)), append(table[string(name)], c)
		fmt.Fprintf(c.writer(), "*3\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n:%d\r\n", len(command), command, len(name), name, len(own))
	}
	return own
}

func matches(pattern string, channel []byte) bool {
	return hasPrefix(channel, strings.TrimSuffix(pattern, "*"))
}

func receivers(channel []byte) int {
	n := len(subscribers[string(channel)])
	for pattern, all := range byPattern {
		if matches(pattern, channel) {
			n += len(all)
		}
	}
	return n
}

func (c *client) acknowledge(receivers int) { fmt.Fprintf(c.writer(), ":%d\r\n", receivers) }

func (c *client) list(payloads [][]byte) {
	fmt.Fprintf(c.writer(), "*%d\r\n", len(payloads))
	for _, payload := range payloads {
		fmt.Fprintf(c.writer(), "$%d\r\n%s\r\n", len(payload), payload)
	}
}

func publish(channel, payload []byte) { publishAs(channel, channel, payload) }

// publishAs sends a message to the subscribers of channel, and tells them that it is of the channel name.
func publishAs(name, channel, payload []byte) {
	blindMistakeInPublish(payload)
	if *stores && faultFor(payload) != "forget" && *fault != "unreadable" {
		stored[string(name)] = append(stored[string(name)], slices.Clone(payload))
	}
	for _, c := range subscribers[string(channel)] {
		fmt.Fprintf(c.writer(), "*3\r\n$7\r\nmessage\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", len(name), name, len(payload), payload)
	}
	for pattern, all := range byPattern {
		if !matches(pattern, channel) {
			continue
		}
		for _, c := range all {
			fmt.Fprintf(c.writer(), "*4\r\n$8\r\npmessage\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n",
				len(pattern), pattern, len(name), name, len(payload), payload)
		}
	}
}

func (c *client) writer() *bufio.Writer {
	if !c.pending {
		c.pending, unflushed = true, append(unflushed, c)
	}
	return c.out
}

func (c *client) leave() {
	clientLeft(len(c.channels)+len(c.patterns) > 0)
	c.unsubscribe(subscribers, c.channels)
	c.unsubscribe(byPattern, c.patterns)
}

func (c *client) unsubscribe(table map[string][]*client, names []string) {
	for _, name := range names {
		if table[name] = slices.DeleteFunc(table[name], func(other *client) bool { return other == c }); len(table[name]) == 0 {
			delete(table, name)
		}
	}
}

func flush() {
	for _, c := range unflushed {
		c.pending = false
		_ = c.out.Flush() // its reader notices a lost connection
	}
	unflushed = unflushed[:0]
}
