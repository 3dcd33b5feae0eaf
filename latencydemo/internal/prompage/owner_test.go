package prompage_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/prompage"
)

func TestWhosePage(t *testing.T) {
	type outcome struct{ Refused, Proven bool }
	for name, tt := range map[string]struct {
		lines  string
		native bool
		want   outcome
	}{
		"exporter in Python":              {"python_info{major=\"3\"} 1\nmqtt_message_total 9", false, outcome{Refused: true}},
		"program in Go beside Mosquitto":  {"go_goroutines 7", true, outcome{Refused: true}},
		"program in Go beside any server": {"go_goroutines 7", false, outcome{}},
		"Kafka's figures passed on":       {"go_goroutines 7\nkafka_server_leadercount 1", false, outcome{}},
		"Kafka Connect":                   {"jvm_threads_current 9\nkafka_connect_task_count 1", false, outcome{}},
		"Kafka":                           {"jvm_threads_current 9\nkafka_server_leadercount{topic=\"python_info\"} 1", false, outcome{Proven: true}},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, process, tt.lines) }))
		source := prompage.New(&url.URL{Scheme: "http", Host: server.Listener.Addr().String()}, nil)
		source.NativeServer = tt.native
		_, err := source.Ask(t.Context())
		source.Close()
		server.Close()
		if diff := cmp.Diff(tt.want, outcome{errors.Is(err, driver.ErrUnknown), source.IsServersOwn()}); diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", name, err, diff)
		}
	}
}
