package natsserver

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"felix/internal/small/quantity"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/adminhttp"
	"felix/latencydemo/systems/internal/clients"
)

// Library is the module of the client library.
const Library = "github.com/nats-io/nats.go"

// Facts returns the facts that core NATS and JetStream have in common. The server tells its version and max_payload to
// every client, and its other limits only on its monitoring page. The page is nil unless the user gave its address.
func Facts(ctx context.Context, t *driver.Trial, s *driver.Server, conn *nats.Conn) (driver.Facts, *Varz, error) {
	// The limit of an account comes in an INFO after the first PONG, and so before the second.
	if err := RequestTimeout(s).Within(ctx, conn.FlushWithContext); err != nil {
		return driver.Facts{}, nil, err
	}
	facts := driver.Facts{
		Client: driver.ModuleVersion(Library),
		Set:    map[string]string{"max_payload": sizeFact(conn.MaxPayload())},

		Clustered: conn.ConnectedClusterName() != "",
	}
	if _, demanded := demandsTLSFirst.Load(s); demanded {
		facts.Set[tlsFirst.Name] = "on"
	}
	if version := conn.ConnectedServerVersion(); version != "" {
		facts.Server = "nats-server " + version
	}
	if largest := t.Case.LargestMessage(); conn.MaxPayload() > 0 && int64(largest) > conn.MaxPayload() {
		return facts, nil, &driver.HintError{
			Err:  fmt.Errorf("messages of %d bytes: the server's max_payload is %d", largest, conn.MaxPayload()),
			Hint: "use a smaller --payload, or raise max_payload on the server or for the account",
		}
	}
	if largest := t.Case.LargestMessage(); !t.UsersServer && largest > defaultMaxPayload {
		facts.Warnings = append(facts.Warnings,
			fmt.Sprintf("an ordinary server would refuse messages of %d bytes: the run has raised max_payload from %d", largest, defaultMaxPayload))
	}
	if s.Admin == nil {
		return facts, nil, nil
	}
	var page *Varz
	err := s.AtLeast(clients.ConnectTimeout).Within(ctx, func(ctx context.Context) (err error) {
		page, err = FetchVarz(ctx, s)
		return err
	})
	if err == nil && page.ID != conn.ConnectedServerId() {
		err = errors.New("the page belongs to another server")
	}
	if err != nil {
		return facts, nil, &driver.HintError{
			Err:  fmt.Errorf("--broker-admin %s: %w", s.Admin.Host, err),
			Hint: adminhttp.Hint(s.Admin, err, "give the monitoring port of this server (http_port), such as http://127.0.0.1:8222"),
		}
	}
	facts.Set[SetMaxPending] = sizeFact(page.MaxPending)
	if given := t.Set[SetMaxPending]; page.MaxPending > 0 && bytesIn(given) == page.MaxPending {
		facts.Set[SetMaxPending] = given // another spelling is no contradiction
	}
	facts.Set[setWriteDeadline] = TimeFact(t.Set[setWriteDeadline], page.WriteDeadline)
	return facts, page, nil
}

// Varz is the part of the server's monitoring page /varz that the record needs. A size or a time of 0 is one that the
// page lacks: a server that has such a limit never reports 0.
type Varz struct {
	ID            string        `json:"server_id"`
	MaxPending    int64         `json:"max_pending"`
	WriteDeadline time.Duration `json:"write_deadline"`
	JetStream     struct {
		Config *struct { // nil without JetStream
			StoreDir     string        `json:"store_dir"`
			SyncInterval time.Duration `json:"sync_interval"`
			SyncAlways   bool          `json:"sync_always"`
			MaxMemory    int64         `json:"max_memory"`
			MaxStore     int64         `json:"max_storage"`
		} `json:"config"`
		Stats struct{ Memory, Storage int64 } `json:"stats"`
	} `json:"jetstream"`
}

// FetchVarz reads the page at s.Admin.
func FetchVarz(ctx context.Context, s *driver.Server) (*Varz, error) {
	return adminhttp.JSON[Varz](ctx, varzURL(s.Admin), adminhttp.New(s.AdminTLS).OrSystemRoots())
}

// varzURL returns the address of /varz, given that of the monitoring port or of one of its usual pages.
func varzURL(admin *url.URL) *url.URL { return pageURL(admin, "varz") }

func pageURL(admin *url.URL, page string) *url.URL {
	return adminhttp.Root(admin, "varz", "jsz", "connz", "subsz", "routez", "healthz").JoinPath(page)
}

// sizeFact writes a number of bytes as the server's configuration does, where 1MB is 1024KB. 0 is unknown.
func sizeFact(bytes int64) string {
	if bytes == 0 {
		return ""
	}
	unit := ""
	for _, larger := range []string{"KB", "MB", "GB"} {
		if bytes <= 0 || bytes%1024 != 0 {
			break
		}
		bytes, unit = bytes/1024, larger
	}
	return strconv.FormatInt(bytes, 10) + unit
}

// bytesIn reads a size of the server's configuration, where 1K is 1000 and 1KB is 1024. It returns 0 for any other text.
func bytesIn(text string) int64 {
	text = strings.ToUpper(text)
	if strings.HasSuffix(text, "B") && !strings.HasSuffix(text, "IB") {
		text = strings.TrimSuffix(text, "B") + "I"
	} else if strings.TrimRight(text, "KMGT") != text {
		text += "B"
	}
	bytes, _ := quantity.ParseSize(text)
	return bytes
}

// TimeFact returns d as a text. If the text given means the same, such as "60s" for "1m0s", it returns that text. 0 is unknown.
func TimeFact(given string, d time.Duration) string {
	if d == 0 {
		return ""
	}
	if parsed, err := time.ParseDuration(given); err == nil && parsed == d {
		return given
	}
	return d.String()
}
