package systems_test

import (
	"bufio"
	"cmp"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/systems/internal/systemtest"
)

const (
	redisAsShipped = "bind 127.0.0.1\nport %d\n"
	natsAsShipped  = "listen: \"127.0.0.1:%d\"\n"
	withJetStream  = natsAsShipped + "jetstream { store_dir: store }\n"
)

func dialNeighbour(t *testing.T, addr string) net.Conn {
	conn, err := net.Dial("tcp", addr)
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	must(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	return conn
}

// subscribeInText sends a request, and reads up to the line that confirms it.
func subscribeInText(t *testing.T, addr, request, confirmation string) net.Conn {
	conn := dialNeighbour(t, addr)
	_, err := fmt.Fprint(conn, request)
	must(t, err)
	for lines, line := bufio.NewReaderSize(conn, 16), ""; line != confirmation; must(t, err) {
		line, err = lines.ReadString('\n')
	}
	return conn
}

func subscribeToRedis(t *testing.T, addr, name string) net.Conn {
	return subscribeInText(t, addr, "PSUBSCRIBE "+cmp.Or(name, "*")+"\r\n", ":1\r\n")
}

func subscribeToNATS(t *testing.T, addr, name string) net.Conn {
	return subscribeInText(t, addr, "CONNECT {\"verbose\":false}\r\nSUB "+cmp.Or(name, ">")+" 1\r\nPING\r\n", "PONG\r\n")
}

func subscribeToMQTT(t *testing.T, addr, name string) net.Conn {
	conn := dialNeighbour(t, addr)
	for _, request := range []packets.Packet{
		&packets.Connect{ProtocolName: "MQTT", ProtocolVersion: 5, CleanStart: true, ClientID: "neighbour"},
		&packets.Subscribe{PacketID: 1, Subscriptions: []packets.SubOptions{{Topic: cmp.Or(name, "#")}}, Properties: &packets.Properties{}},
	} {
		_, err := request.WriteTo(conn)
		must(t, err)
		_, err = packets.ReadPacket(conn)
		must(t, err)
	}
	return conn
}

// publishToRedis also waits for a snapshot, and then writes a key.
func publishToRedis(t *testing.T, addr, name, payload string) {
	conn := systemtest.RedisClient(t, addr)
	defer conn.Close()
	for strings.Contains(conn.Do(t.Context(), "INFO").Text, "rdb_bgsave_in_progress:1") {
		role.Sleep(t.Context(), role.PollEvery)
	}
	must(t, cmp.Or(conn.Do(t.Context(), "PUBLISH", name, payload).Err, conn.Do(t.Context(), "SET", "owner", payload).Err))
}

func publishToNATS(t *testing.T, addr, name, payload string) {
	conn, err := nats.Connect(addr, nats.Timeout(time.Minute))
	must(t, err)
	defer conn.Close()
	must(t, cmp.Or(conn.Publish(name, []byte(payload)), conn.Flush()))
}

// publishToJetStream also stores the message in a stream of its own.
func publishToJetStream(t *testing.T, addr, name, payload string) {
	conn, err := nats.Connect(addr, nats.Timeout(time.Minute))
	must(t, err)
	defer conn.Close()
	js, err := jetstream.New(conn)
	must(t, err)
	_, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: name})
	must(t, err)
	_, err = js.Publish(t.Context(), name, []byte(payload))
	must(t, err)
}

func publishToMQTT(t *testing.T, addr, name, payload string) {
	connect := &packets.Connect{ProtocolName: "MQTT", ProtocolVersion: 5, CleanStart: true, ClientID: "owner"}
	mqttExchange(t, addr, connect, &packets.Publish{Topic: name, Payload: []byte(payload)}, &packets.Pingreq{})
}

// onSmallDisk is configured for a server whose directory has 32 MB.
func onSmallDisk(command, config string) func(*testing.T) string {
	return func(t *testing.T) string {
		if out, err := exec.Command("unshare", "--mount", "true").CombinedOutput(); err != nil {
			t.Skipf("only root can mount a disk: %v: %s", err, out)
		}
		return drivertest.StartServer(t, func(at driver.Listen) driver.Command {
			script := "mkdir disk; mount -t tmpfs -o size=32m none disk; cd disk; exec " + command + " ../conf"
			return driver.Command{Args: []string{"unshare", "--mount", "sh", "-ec", script}, Files: map[string]string{"conf": fmt.Sprintf(config, at.Port)}}
		}).Addr
	}
}

func TestNeighboursAreSpared(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	type servers = map[string]func(*testing.T) string
	littleMemory := configured("redis-server", "", redisAsShipped+"maxmemory 8mb\n", nil)
	for system, n := range map[string]drivertest.Neighbours{
		"redis": {
			Start: configured("redis-server", "", redisAsShipped, nil), Subscribe: subscribeToRedis, Publish: publishToRedis, MostHeld: 40 << 20,
			NearlyFull: servers{"memory": littleMemory},
		},
		"redis-streams": {Publish: publishToRedis, NearlyFull: servers{
			"memory": littleMemory, "disk": onSmallDisk("redis-server", redisAsShipped+"save 1 1\nrdbcompression no\n"),
		}},
		"nats": {Start: configured("nats-server", "-c", natsAsShipped, nil), Subscribe: subscribeToNATS, Publish: publishToNATS},
		"jetstream": {
			Start: configured("nats-server", "-c", withJetStream, nil), Subscribe: subscribeToNATS, Publish: publishToJetStream,
			NearlyFull: servers{"disk": onSmallDisk("nats-server -c", withJetStream)},
		},
		"mqtt": {Start: configured("mosquitto", "-c", openMosquitto+"sys_interval 1\n", nil), Subscribe: subscribeToMQTT, Publish: publishToMQTT},
	} {
		t.Run(system, func(t *testing.T) {
			t.Parallel()
			drivertest.SparesNeighbours(t, system, n)
		})
	}
}
