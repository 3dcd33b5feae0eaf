package cputime_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/google/pprof/profile"

	"felix/internal/machine/cputime"
	_ "felix/internal/testkit/hermetic"
)

func TestGroupOf(t *testing.T) {
	for _, tt := range stacks {
		if got := cputime.GroupOf(locations(tt.stack)); got != tt.want {
			t.Errorf("%s: GroupOf(%s) = %q, want %q", tt.why, tt.stack, got, tt.want)
		}
	}
	if got := cputime.GroupOf(nil); got != cputime.Other {
		t.Errorf("GroupOf(nil) = %q, want %q", got, cputime.Other)
	}
	seen := map[cputime.Group]bool{}
	for _, tt := range stacks {
		seen[tt.want] = true
	}
	for _, g := range cputime.Groups {
		if !seen[g] {
			t.Errorf("no stack of group %q", g)
		}
	}
}

// Profiles outlive moves of code, so a function must keep its group under its former and its present package.
func TestGroupOfMovedPackages(t *testing.T) {
	for want, functions := range map[cputime.Group][]string{
		cputime.Broker: {
			"felix/broker.(*frameReader).next", "felix/broker/internal/frames.(*Reader).Next",
			"felix/broker/internal/chain.(*List[go.shape.*felix/client.T]).PushBack",
		},
		cputime.Bench: {
			"felix/internal/measure.(*Receiver).Add", "felix/latencydemo/internal/measure/hist.(*Histogram).Record",
			"felix/internal/trial.(*publishers).run", "felix/latencydemo/internal/trial/drive.(*Publishers).run",
			"felix/internal/link.(*Link).carry", "felix/latencydemo/internal/link.(*Link).carry",
		},
		cputime.Transport: {"felix/internal/transport.(*gate).wait", "felix/internal/felix/transport.(*gate).wait"},
		cputime.Wire:      {"felix/internal/wire.(*Batch).Append", "felix/internal/felix/wire.(*Batch).Append"},
		cputime.Client: { // the caller
			"felix/internal/fifo.New", "felix/internal/felix/fifo.New", "felix/internal/rawcall.Write", "felix/internal/felix/rawcall.Write",
			"felix/internal/enum.OneOf", "felix/internal/small/enum.OneOf",
		},
	} {
		for _, function := range functions {
			if got := cputime.GroupOf(locations(function + ";felix/client.(*worker).run")); got != want {
				t.Errorf("GroupOf(%s) = %q, want %q", function, got, want)
			}
		}
	}
}

// Code that moves out of the broker or the client into a package of its own must not count as the bench.
func TestSystemUnderTestIsNoBench(t *testing.T) {
	list := exec.CommandContext(t.Context(), "go", "list", "-deps", "felix/broker", "felix/client")
	out, err := list.Output()
	if err != nil || !strings.Contains(string(out), "felix/internal/felix/wire\n") {
		t.Fatalf("%s: %v\n%s", list, err, out)
	}
	for _, pkg := range strings.Fields(string(out)) {
		if cputime.GroupOf(locations(pkg+".f;felix/broker.(*stream).publish")) == cputime.Bench {
			t.Errorf("broker or client link %s, whose time counts as %q: add it to packageGroups", pkg, cputime.Bench)
		}
	}
}

// locations converts such a text to the stack of a sample.
func locations(stack string) []*profile.Location {
	var out []*profile.Location
	for location := range strings.SplitSeq(stack, ";") {
		l := &profile.Location{}
		for name := range strings.SplitSeq(location, ",") {
			l.Line = append(l.Line, profile.Line{Function: &profile.Function{Name: name}})
		}
		out = append(out, l)
	}
	return out
}

// stacks holds stacks with their expected group. The innermost frame comes first. ";" separates locations, and ","
// separates the inlined frames of one location.
var stacks = []struct {
	stack string
	want  cputime.Group
	why   string
}{
	{"crypto/internal/fips140/aes/gcm.gcmAesEnc;crypto/cipher.gcmAesGCM.Seal;github.com/quic-go/quic-go/internal/handshake.(*sealer).Seal", cputime.QUICCrypto, "cipher called by quic-go"},
	{"crypto/internal/fips140/aes/gcm.gcmAesEnc;crypto/tls.(*Conn).Write;felix/broker.send", cputime.Crypto, "cipher called by others"},
	{"syscall.RawSyscall6;felix/internal/felix/transport.(*rawCall).try;internal/poll.(*FD).RawWrite;net.(*rawConn).Write;felix/internal/felix/transport.(*rawCalls).WriteMsgUDP", cputime.Sending, "a wrapper that sends"},
	{"syscall.RawSyscall6;felix/internal/felix/transport.(*rawCall).try;internal/poll.(*FD).RawRead;net.(*rawConn).Read;felix/internal/felix/transport.(*rawCalls).readBy", cputime.Receiving, "the same wrapper receives"},
	{"syscall.Syscall6;syscall.accept4;internal/poll.(*FD).Accept;net.(*TCPListener).Accept;felix/broker.readLoop", cputime.Sockets, "neither direction"},
	{"github.com/quic-go/quic-go/quicvarint.Append;github.com/quic-go/quic-go/internal/wire.(*StreamFrame).Append;github.com/quic-go/quic-go.(*packetPacker).appendPacketPayload", cputime.QUICPacking, "a helper counts for its part"},
	{"github.com/quic-go/quic-go/internal/wire.(*AckFrame).Append;github.com/quic-go/quic-go.(*packetPacker).appendPacketPayload", cputime.QUICAcks, "the frame of an ack"},
	{"github.com/quic-go/quic-go/internal/congestion.(*pacer).Budget;github.com/quic-go/quic-go.(*Conn).run", cputime.QUICAcks, "congestion control"},
	{"github.com/quic-go/quic-go.(*SendStream).popStreamFrame;github.com/quic-go/quic-go.(*packetPacker).composeNextPacket", cputime.QUICStreams, "the innermost part"},
	{"github.com/quic-go/quic-go/internal/monotime.Now;felix/internal/felix/transport.f;github.com/quic-go/quic-go.(*SendStream).Write", cputime.QUICOther, "a part does not reach across our code"},
	{"internal/runtime/syscall/linux.Syscall6;syscall.RawSyscall6;golang.org/x/sys/unix.Sendmsg;felix/internal/transport.(*conn).WriteMsgUDP", cputime.Sending, "sendmsg"},
	{"runtime.casgstatus;runtime.reentersyscall;runtime.entersyscall;syscall.Syscall;internal/poll.(*FD).ReadMsg", cputime.Receiving, "the runtime's way into a system call is part of it"},
	{"syscall.Syscall;syscall.write;internal/poll.(*FD).Write;net.(*conn).Write;felix/broker.send", cputime.Sending, "a write to a socket"},
	{"syscall.Syscall;syscall.write;internal/poll.(*FD).Write;os.(*File).Write;felix/broker.log", cputime.Files, "a write to a file"},
	{"syscall.Syscall;syscall.Nanosleep;felix/broker.nap", cputime.Sleeps, "a sleep"},
	{"syscall.RawSyscall;syscall.Getrusage;felix/broker.stats", cputime.OtherCalls, "neither"},
	{"github.com/quic-go/quic-go.(*Conn).run", cputime.QUICOther, "plain"},
	{"internal/sync.(*Mutex).Lock,sync.(*Mutex).Lock;github.com/quic-go/quic-go.(*SendStream).Write;felix/client.(*worker).run", cputime.QUICStreams, "a lock belongs to whoever takes it"},
	{"slices.SortFunc[go.shape.[]felix/internal/wire.Message];felix/internal/fifo.(*Queue[go.shape.int]).Push;felix/broker.(*stream).publish", cputime.Broker, "type arguments are no package; a queue counts for its user"},
	{"runtime.mapaccess1_fast64;felix/broker/service.(*Service).lookup", cputime.Broker, "a map belongs to whoever asks it"},
	{"felix/client.(*Publisher).Publish;felix/latencydemo/internal/trial.(*publishers).run", cputime.Client, "innermost first"},
	{"felix/internal/transport.(*gate).wait", cputime.Transport, "plain"},
	{"felix/internal/wire.(*Batch).Append;felix/client.(*worker).run", cputime.Wire, "plain"},
	{"felix/latencydemo/internal/measure.(*Receiver).Add", cputime.Bench, "plain"},
	{"main.main", cputime.Other, "of no known module"},
	{"runtime.memmove;bytes.(*Buffer).Write;felix/broker.(*writer).write", cputime.Copies, "copying is a group of its own"},
	{"runtime.memclrNoHeapPointers;runtime.mallocgc;runtime.makeslice;felix/broker.(*conn).read", cputime.Memory, "clearing what is allocated"},
	{"runtime.scanobject;runtime.gcDrain;runtime.gcBgMarkWorker.func2;runtime.systemstack;runtime.gcBgMarkWorker", cputime.Memory, "the collector"},
	{"runtime.futex;runtime.futexsleep;runtime.notesleep;runtime.mPark;runtime.stopm;runtime.findRunnable;runtime.schedule;runtime.park_m;runtime.mcall", cputime.Scheduling, "going to sleep"},
	{"internal/runtime/syscall/linux.Syscall6;internal/runtime/syscall/linux.EpollWait;runtime.netpoll;runtime.findRunnable;runtime.schedule", cputime.Scheduling, "polling is no socket call"},
	{"runtime.ready;runtime.goready;runtime.send;runtime.chansend;runtime.chansend1;felix/broker.(*queue).offer", cputime.Scheduling, "waking another"},
	{"runtime._ExternalCode", cputime.Other, "nobody's"},
}
