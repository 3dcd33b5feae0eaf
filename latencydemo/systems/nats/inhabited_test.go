package nats_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/systems/internal/systemtest"
)

// inhabit starts a server of which about 12 MB are free. Its stream orders has read, pending and unread messages.
func inhabit(t *testing.T) (jetstream.JetStream, drivertest.Inhabited) {
	const read, written = 5, 20
	s := startNATS(t, fmt.Sprintf("jetstream { store_dir: %q, max_file_store: 64MB }", t.TempDir()))
	js := s.jetStream()
	o := owner{t, js}
	o.stream("archive", jetstream.StreamConfig{})
	o.write("archive.old", 55, 1e6)
	s.addStream(jetstream.StreamConfig{Name: "orders", Subjects: []string{"orders", "orders.>"}, MaxBytes: 10e6})
	o.write("orders", written, 100)
	o.reader("orders", "", read)
	billing, err := js.Consumer(t.Context(), "orders", "billing")
	o.must(billing, err)
	o.must(billing.Next())
	return js, drivertest.Inhabited{
		Addr: s.addr, Existing: "orders", TooMany: 9500,
		Write: func(ctx context.Context) error {
			_, inOrders := js.Publish(ctx, "orders.by.mail", []byte("rice"))
			_, inArchive := js.Publish(ctx, "archive.new", []byte("rice"))
			return errors.Join(inOrders, inArchive)
		},
		Take: func(t *testing.T) (all []string) {
			o, streams := owner{t, js}, js.ListStreams(t.Context())
			for info := range streams.Info() {
				all = append(all, fmt.Sprint(info.Config, info.State.Consumers))
			}
			at, err := billing.Info(t.Context())
			o.must(at, errors.Join(err, streams.Err()))
			return append(all, fmt.Sprint(at.AckFloor.Stream, at.Delivered.Stream, at.NumAckPending, o.has("orders", 1), o.has("archive", 1)))
		},
	}
}

func TestJetStreamHarmsNothing(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	_, in := inhabit(t)
	drivertest.HarmsNothing(t, "jetstream", in)
}

func TestJetStreamCommandsHarmNothing(t *testing.T) {
	racetest.Only(t, racetest.Inhabited)
	js, in := inhabit(t)
	remove := func(t *testing.T, stream string) { owner{t, js}.must(stream, js.DeleteStream(t.Context(), stream)) }
	systemtest.Inhabited{
		Inhabited: in, Flags: []string{"--system", "jetstream", "--broker", "nats://" + in.Addr}, Delete: remove,
		Published: func(t *testing.T, stream string) bool { return owner{t, js}.has(stream, 3) },
		Uses: map[string]func(*testing.T, string){
			"replaced": func(t *testing.T, stream string) {
				remove(t, stream)
				owner{t, js}.stream(stream, jetstream.StreamConfig{})
			},
			"written": func(t *testing.T, stream string) { owner{t, js}.write(stream, 1, 100) },
			"read":    func(t *testing.T, stream string) { owner{t, js}.reader(stream, "", 0) },
		},
	}.CommandsHarmNothing(t)
}
