package nats

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/internal/socket"
)

// library is the module of the client library.
const library = "github.com/nats-io/nats.go"

// ownPrefix begins the name of every stream and subject that a trial makes up.
const ownPrefix = "latencydemo-"

// ownNames returns n names that no other trial uses. Each is valid for a stream and for a subject.
func ownNames(n int) []string {
	id := strings.ToLower(rand.Text()[:8])
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprintf("%s%s-%d", ownPrefix, id, i)
	}
	return names
}

// checkSubjects returns an error unless a client can publish to each subject.
func checkSubjects(subjects []string) error {
	isBad := func(token string) bool {
		return token == "" || token == "*" || token == ">" || strings.ContainsAny(token, " \t\r\n")
	}
	for _, subject := range subjects {
		if slices.ContainsFunc(strings.Split(subject, "."), isBad) {
			return &driver.HintError{
				Err:  fmt.Errorf("nobody can publish to the subject %q", subject),
				Hint: "give --stream words with dots between them, as orders.new, without spaces and wildcards",
			}
		}
	}
	return nil
}

// Prepare changes to subjects of the trial's own if a JetStream stream of the user would store the default ones.
func (core) Prepare(
	ctx context.Context, t *driver.Trial, s *driver.Server,
) ([]string, func(context.Context) error, error) {
	if err := checkSubjects(s.Streams); err != nil {
		return nil, nil, err
	}
	stream, _, err := storingStream(ctx, t, s)
	if err != nil {
		return nil, nil, err
	}
	if stream != "" && !s.StreamsNamed {
		return ownNames(len(s.Streams)), nil, nil
	}
	return s.Streams, nil, nil
}

// Inspect refuses to publish into a JetStream stream of the user, unless the user has chosen the subject.
func (core) Inspect(ctx context.Context, t *driver.Trial, s *driver.Server) (facts driver.Facts, err error) {
	err = askServer(ctx, t, s, func(ctx context.Context, conn *nats.Conn) error {
		facts, _, err = serverFacts(ctx, t, s, conn)
		return err
	})
	if err != nil {
		return facts, err
	}
	facts.Client = socket.ClientName(library, "questions")
	stream, subject, err := storingStream(ctx, t, s)
	if stream != "" {
		stored := fmt.Sprintf("the JetStream stream %s stores what is published to %s", stream, subject)
		if !s.StreamsNamed {
			return facts, &driver.HintError{Err: errors.New(stored), Hint: "choose a subject with --stream"}
		}
		facts.Warnings = append(facts.Warnings, stored)
	}
	if err == nil && t.UsersServer && t.Case.Reply {
		err = checkNobodyAnswers(ctx, t, s, stream)
	}
	return facts, err
}

// storingStream returns a JetStream stream that stores one of the trial's subjects, and that subject. Both are "" if
// there is no such stream, or if the server does not tell. An error means that it has not let the client in.
func storingStream(ctx context.Context, t *driver.Trial, s *driver.Server) (stream, subject string, err error) {
	if !t.UsersServer {
		return "", "", nil
	}
	storing := make([]string, len(s.Streams)) // by subject
	err = askJetStream(ctx, t, s, func(ctx context.Context, js jetstream.JetStream) error {
		// A user of core NATS need not have access to JetStream, so an error only means that the answer is unknown.
		_ = clients.ForEach(ctx, len(s.Streams), clients.ChecksAtOnce, func(ctx context.Context, i int) (err error) {
			// A cluster without a leader never answers. That fails no run, so --idle-timeout does not prolong the wait.
			ctx, cancel := context.WithTimeout(ctx, clients.ConnectTimeout)
			defer cancel()
			if storing[i], err = js.StreamNameBySubject(ctx, filterOf(t, s.Streams[i])); errors.Is(err, jetstream.ErrStreamNotFound) {
				return nil
			}
			return err
		})
		return nil
	})
	if i := slices.IndexFunc(storing, func(name string) bool { return name != "" }); i >= 0 {
		return storing[i], filterOf(t, s.Streams[i]), nil
	}
	return "", "", err
}

// serverFacts returns the facts that core NATS and JetStream have in common. The server tells its version and max_payload to
// every client, and its other limits only on its monitoring page. The page is nil unless the user gave its address.
func serverFacts(ctx context.Context, t *driver.Trial, s *driver.Server, conn *nats.Conn) (driver.Facts, *varz, error) {
	// The limit of an account comes in an INFO after the first PONG, and so before the second.
	if err := requestTimeout(s).Within(ctx, conn.FlushWithContext); err != nil {
		return driver.Facts{}, nil, err
	}
	facts := driver.Facts{
		Client: driver.ModuleVersion(library),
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
	if s.Admin == nil {
		return facts, nil, nil
	}
	var page *varz
	err := s.AtLeast(clients.ConnectTimeout).Within(ctx, func(ctx context.Context) (err error) {
		page, err = fetchVarz(ctx, s.Admin)
		return err
	})
	if err == nil && page.ID != conn.ConnectedServerId() {
		err = errors.New("the page belongs to another server")
	}
	if err != nil {
		return facts, nil, &driver.HintError{
			Err:  fmt.Errorf("--broker-admin %s: %w", s.Admin.Redacted(), err),
			Hint: "give the monitoring port of this server (http_port), such as http://127.0.0.1:8222",
		}
	}
	facts.Set[setMaxPending] = sizeFact(page.MaxPending)
	facts.Set[setWriteDeadline] = timeFact(t.Set[setWriteDeadline], page.WriteDeadline)
	return facts, page, nil
}

// varz is the part of the server's monitoring page /varz that the record needs. A size or a time of 0 is one that the
// page lacks: a server that has such a limit never reports 0.
type varz struct {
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

func fetchVarz(ctx context.Context, admin *url.URL) (*varz, error) {
	const maxPage = 16 << 20
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, admin.JoinPath("varz").String(), nil)
	if err != nil {
		return nil, err
	}
	req.Close = true // leave no idle connection behind
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, errors.New(resp.Status)
	}
	var page varz
	return &page, json.NewDecoder(io.LimitReader(resp.Body, maxPage)).Decode(&page)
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

// timeFact returns d as a text. If the text given means the same, such as "60s" for "1m0s", it returns that text. 0 is unknown.
func timeFact(given string, d time.Duration) string {
	if d == 0 {
		return ""
	}
	if parsed, err := time.ParseDuration(given); err == nil && parsed == d {
		return given
	}
	return d.String()
}
