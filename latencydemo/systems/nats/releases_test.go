package nats_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/testkit/servertest"
	"felix/latencydemo/internal/trial/role"
)

// release is a version of nats-server. The zero value is the newest, which scripts/tool installs by default.
type release string

// oldRelease has no schedules, does not tell how far a source has copied, and forgets at a restart what has used up max_deliver.
const oldRelease, newestRelease release = "v2.11.17", ""

// restartable is a server that keeps its port and its files.
type restartable struct {
	*usersNATS
	owner   owner
	program servertest.Program
}

func (r release) start(t *testing.T, conf string) *restartable {
	port, dir := servertest.FreePort(t), t.TempDir()
	s := &restartable{usersNATS: &usersNATS{t: t, addr: fmt.Sprint("127.0.0.1:", port)}, program: servertest.Program{
		Args: []string{"nats-server", "--addr", "127.0.0.1", "--port", strconv.Itoa(port), "--jetstream", "--store_dir", dir, "--config", "nats.conf"},
		Dir:  dir, Files: map[string]string{"nats.conf": conf}, Install: "scripts/tool nats-server " + string(r),
	}}
	if r != newestRelease {
		s.program.Args[0] = fmt.Sprintf("releases/%s/nats-server", r)
	}
	s.pid = s.program.Start(t, s.addr)
	conn, err := nats.Connect(s.addr, nats.MaxReconnects(-1), nats.ReconnectWait(role.PollEvery), nats.ReconnectJitter(0, 0))
	s.owner.T = t
	s.owner.must(conn, err)
	t.Cleanup(conn.Close)
	s.owner.js, err = jetstream.New(conn, jetstream.WithDefaultTimeout(time.Minute))
	s.owner.must(s.owner.js, err)
	return s
}

// restart ends the server in order, and returns when the owner is connected again.
func (s *restartable) restart() {
	conn := s.owner.js.Conn()
	before := conn.Stats().Reconnects
	s.owner.must(s.pid, syscall.Kill(s.pid, syscall.SIGINT))
	s.await("the server has not ended", func() bool { return syscall.Kill(s.pid, 0) != nil })
	s.pid = s.program.Start(s.t, s.addr)
	s.await("the owner has not come back", func() bool { return conn.Stats().Reconnects > before && conn.IsConnected() })
}

func (s *restartable) await(failure string, done func() bool) {
	for began := time.Now(); !done(); role.Sleep(s.t.Context(), role.PollEvery) {
		if time.Since(began) > time.Minute {
			s.t.Fatal(failure)
		}
	}
}

// The types of the answers that describe a stream and its consumers.
const aboutStream, aboutConsumers = "stream_info_response", "consumer_list_response"

// addingField returns the server behind a proxy that adds a field, such as `"a":1`, to each configuration in the answers of one type.
func (s *usersNATS) addingField(answerType, field string) *usersNATS {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { l.Close() })
	edit := func(payload []byte) []byte {
		if !bytes.Contains(payload, []byte(answerType)) {
			return payload
		}
		return bytes.ReplaceAll(payload, []byte(`"config":{`), []byte(`"config":{`+field+","))
	}
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go editMessages(client, s.addr, edit)
		}
	}()
	return &usersNATS{t: s.t, addr: l.Addr().String()}
}

// editMessages relays a connection until either side ends it, and edits the server's messages that have no headers.
func editMessages(client net.Conn, addr string, edit func(payload []byte) []byte) {
	defer client.Close()
	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	go func() {
		defer server.Close()
		_, _ = io.Copy(server, client) // ends with either side
	}()
	for in := bufio.NewReader(server); err == nil; {
		var line string
		if line, err = in.ReadString('\n'); err != nil {
			return
		}
		var payload []byte
		if words := strings.Fields(line); words[0] == "MSG" || words[0] == "HMSG" {
			last := len(words) - 1
			size, _ := strconv.Atoi(words[last]) // the server has written it
			payload = make([]byte, size+len("\r\n"))
			if _, err = io.ReadFull(in, payload); err != nil {
				return
			}
			if words[0] == "MSG" {
				payload = edit(payload)
				line = fmt.Sprintf("%s %d\r\n", strings.Join(words[:last], " "), len(payload)-len("\r\n"))
			}
		}
		_, err = client.Write(append([]byte(line), payload...))
	}
}
