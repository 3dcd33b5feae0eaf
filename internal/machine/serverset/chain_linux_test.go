package serverset

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
)

const partEnv = "TEST_CHAIN_PART"

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func networkOf(addr string) string {
	if filepath.IsAbs(addr) {
		return "unix"
	}
	return "tcp"
}

func pump(to io.Writer, from io.Reader) { _, _ = io.Copy(to, from) } // until the process is killed

// playPart is a process of a server. It prints its address, and serves each connection by one of these habits: "echo", "pass" it
// on to a goal, or echo it and "log" it at the goal, over one connection for all.
func playPart(habit, listen, goal string) {
	if habit, isUDP := strings.CutPrefix(habit, "udp-"); isUDP {
		playUDP(habit, listen, goal)
	}
	l := must(net.Listen(networkOf(listen), listen))
	fmt.Println(l.Addr())
	var log net.Conn
	for {
		conn := must(l.Accept())
		switch habit {
		case "echo":
			go pump(conn, conn)
		case "pass":
			back := must(net.Dial(networkOf(goal), goal))
			go pump(back, conn)
			go pump(conn, back)
		case "log":
			if log == nil {
				log = must(net.Dial(networkOf(goal), goal))
				go pump(io.Discard, log)
			}
			go pump(io.MultiWriter(log, conn), conn)
		}
	}
}

// playUDP is playPart for datagrams. It may also "send" them on from sockets that are not connected. One that is its "own" client
// dials itself for each client, and one with a "log" dials the goal once.
func playUDP(habit, listen, goal string) {
	front := must(net.ListenPacket("udp", listen))
	fmt.Println(front.LocalAddr())
	senders := map[string]func([]byte){}
	for datagram := make([]byte, 1500); ; {
		n, client, _ := front.ReadFrom(datagram) // until the process is killed
		if habit == "log" && len(senders) == 0 {
			log := must(net.Dial("udp", goal))
			senders[goal] = func(b []byte) { must(log.Write(b)) }
		}
		if habit == "own" && senders[client.String()] == nil {
			own := must(net.Dial("udp", front.LocalAddr().String()))
			senders[client.String()] = func(b []byte) { must(own.Write(b)) }
		}
		if habit != "pass" && habit != "send" {
			must(front.WriteTo(datagram[:n], client))
			continue
		}
		if senders[client.String()] == nil {
			to := must(net.ResolveUDPAddr("udp", goal))
			var back *net.UDPConn
			if habit == "pass" {
				back = must(net.DialUDP("udp", nil, to))
				senders[client.String()] = func(b []byte) { must(back.Write(b)) }
			} else {
				back = must(net.ListenUDP("udp", &net.UDPAddr{IP: to.IP}))
				senders[client.String()] = func(b []byte) { must(back.WriteTo(b, to)) }
			}
			go func() {
				for answer := make([]byte, 1500); ; {
					must(front.WriteTo(answer[:must(back.Read(answer))], client))
				}
			}()
		}
		senders[client.String()](datagram[:n])
	}
}

// A part is a process that runs playPart under a name.
type part struct {
	name, habit string
	unix        bool
}

func (p part) start(t *testing.T, goal string) (addr string) {
	dir, listen := must(os.MkdirTemp("", "")), "127.0.0.1:0" // the path of a socket must be short
	t.Cleanup(func() { os.RemoveAll(dir) })
	if p.unix {
		listen = filepath.Join(dir, "s")
	}
	program := filepath.Join(dir, p.name)
	if err := os.Symlink(must(os.Executable()), program); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program, "-test.run=^TestChain$")
	cmd.Env = append(os.Environ(), partEnv+"="+strings.Join([]string{p.habit, listen, cmp.Or(goal, "none")}, " "))
	out := must(cmd.StdoutPipe())
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // it is killed
	return strings.TrimSpace(must(bufio.NewReader(out).ReadString('\n')))
}

func TestChain(t *testing.T) {
	if words := strings.Fields(os.Getenv(partEnv)); len(words) > 0 {
		playPart(words[0], words[1], words[2])
	}
	type outline struct {
		Role     Role
		Name     string
		Passages int
	}
	broker, front := part{name: "broker", habit: "echo"}, part{name: "front", habit: "pass"}
	udpBroker, relay := part{name: "broker", habit: "udp-echo"}, part{name: "relay", habit: "udp-pass"}
	for name, tt := range map[string]struct {
		parts   []part // from the far end to the owner of the port
		want    []outline
		further []string
		missing string
	}{
		"a server alone":     {parts: []part{broker}},
		"a server that logs": {parts: []part{{name: "collector", habit: "echo"}, {name: "broker", habit: "log"}}},
		"to a Unix socket":   {parts: []part{{"collector", "echo", true}, {name: "broker", habit: "log"}}},
		"a proxy":            {parts: []part{broker, front}, want: []outline{{Proxy, "front", 2}, {Server, "broker", 0}}, further: []string{"broker"}},
		"a chain over a Unix socket": {
			parts: []part{broker, {"inner", "pass", true}, {name: "socat", habit: "pass"}},
			want:  []outline{{Proxy, "socat", 0}, {Proxy, "inner", 0}, {Server, "broker", 0}}, further: []string{"inner", "broker"},
		},
		"a server of datagrams":      {parts: []part{udpBroker}},
		"one with a collector":       {parts: []part{{name: "collector", habit: "udp-echo"}, {name: "broker", habit: "udp-log"}}},
		"one that is its own client": {parts: []part{{name: "broker", habit: "udp-own"}}},
		"a relay":                    {parts: []part{udpBroker, relay}, want: []outline{{Proxy, "relay", 0}, {Server, "broker", 0}}, further: []string{"broker"}},
		"two relays": {
			parts: []part{udpBroker, {name: "inner", habit: "udp-pass"}, relay},
			want:  []outline{{Proxy, "relay", 0}, {Proxy, "inner", 0}, {Server, "broker", 0}}, further: []string{"inner", "broker"},
		},
		"a relay that does not connect": {
			parts: []part{udpBroker, {name: "relay", habit: "udp-send"}},
			want:  []outline{{Proxy, "relay", 0}}, missing: "relay passes the traffic on to something that cannot be seen",
		},
		"a tunnel": {
			parts: []part{broker, {name: "ssh", habit: "log"}},
			want:  []outline{{Proxy, "ssh", 0}}, missing: "ssh passes the traffic on to something that cannot be seen",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var addr string
			for _, p := range tt.parts {
				addr = p.start(t, addr)
			}
			network, sizes := "tcp", []int{20_000, 15_000}
			if strings.HasPrefix(tt.parts[0].habit, "udp-") {
				network, sizes = "udp", []int{1000, 1000}
			}
			set := Find(Query{Network: network, Addrs: []string{addr}})
			traffic := set.WatchTraffic([]string{addr})
			for _, bytes := range sizes {
				conn := must(net.Dial(network, addr))
				defer conn.Close()
				for range map[string]int{"tcp": 1, "udp": 1000}[network] { // datagrams show only in the CPU time
					must(conn.Write(make([]byte, bytes)))
					must(io.ReadFull(conn, make([]byte, bytes)))
				}
			}
			chain := traffic.Chain([]int{os.Getpid()}, true)
			var got []outline
			for _, p := range chain.Programs {
				got = append(got, outline{p.Role, p.Name, len(p.Passages)})
			}
			var further []string
			for _, n := range chain.Further.Nodes {
				further = append(further, nameOf(n.PIDs[0]))
			}
			if diff := gocmp.Diff(tt.want, got) + gocmp.Diff(tt.further, further) + gocmp.Diff(tt.missing, chain.Further.Missing); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}
