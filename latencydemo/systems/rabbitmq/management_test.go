package rabbitmq

import (
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/runplan"
)

func TestManagementWithTLS(t *testing.T) {
	pages := http.NewServeMux()
	pages.HandleFunc("/api/cluster-name", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"name": "b"}`) })
	pages.HandleFunc("/api/nodes", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "[", recordedNode, "]") })
	server := httptest.NewTLSServer(pages) // for 127.0.0.1 and example.com
	defer server.Close()
	cert, host := server.Certificate().Raw, strings.Replace(server.Listener.Addr().String(), "127.0.0.1", "localhost", 1)
	for path, login := range map[string]runplan.Login{
		"":      {PinSHA256: fmt.Sprintf("%x", sha256.Sum256(cert))},
		"/api/": {ServerName: "example.com", CAPEM: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})},
	} {
		s := &driver.Server{Admin: &url.URL{Scheme: "https", Host: host, Path: path}, AdminTLS: login.AdminTLS()}
		if err := managementOf(s).verify(t.Context(), &conn{Connection: &amqp.Connection{Properties: amqp.Table{"cluster_name": "b"}}}); err != nil {
			t.Errorf("%s: %v", s.Admin, err)
		}
		source := rabbitMQ{}.Sources(nil, []*driver.Server{s}, []*url.URL{s.Admin})[0]
		if _, err := source.Ask(t.Context()); err != nil {
			t.Errorf("the nodes at %s: %v", s.Admin, err)
		}
		source.Close()
	}
}
