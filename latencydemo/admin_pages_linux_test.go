package main

import (
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/internal/exit"
)

// wantCheck runs --check, which must say want, and pass only if that is "ok:".
func wantCheck(t *testing.T, want string, args ...string) {
	t.Helper()
	code, output := runBench(slices.Concat(args, []string{"--check", "--idle-timeout", "1m"})...)
	if !strings.Contains(strings.Join(strings.Fields(output), " "), want) || (code == exit.Valid) != (want == "ok:") {
		t.Errorf("%q: exit code %d, want %q in\n%s", args, code, want, output)
	}
}

func TestMonitoringPageWithTLS(t *testing.T) {
	racetest.Heavy(t)
	page := fmt.Sprint("127.0.0.1:", servertest.FreePort(t))
	s := servertest.Start(t, "jetstream", servertest.Options{NoLogin: true, Names: []string{"mq.test"}, Config: fmt.Sprintf("https: %q", page)})
	certPEM, err := os.ReadFile(filepath.Join(filepath.Dir(s.CAFile), "server.pem"))
	if err != nil {
		t.Fatal(err)
	}
	cert, _ := pem.Decode(certPEM)
	pinned := []string{"--broker", s.URL, "--tls-pin", fmt.Sprintf("%x", sha256.Sum256(cert.Bytes))}
	for _, tt := range []struct {
		flags       []string
		admin, want string
	}{
		{append(s.Flags(), "--server-name", "mq.test"), "https://" + page, "ok:"},
		{pinned, "https://" + page + "/varz", "ok:"},
		{pinned, "http://" + page, "begin the URL with https://"},
	} {
		wantCheck(t, tt.want, slices.Concat(tt.flags, []string{"--broker-admin", tt.admin})...)
	}
}

func TestMetricsPageIsTriedBeforeTheLoad(t *testing.T) {
	racetest.Heavy(t)
	const standard = "process_cpu_seconds_total 1\n"
	pages := http.NewServeMux()
	for path, content := range map[string]string{
		"/metrics": standard, "/emqx": "emqx_vm_cpu_use 3\n", "/python": standard + "python_info 1\n",
	} {
		pages.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, content) })
	}
	server := httptest.NewTLSServer(pages)
	defer server.Close()
	flags := servertest.Start(t, "mqtt", servertest.Options{NoTLS: true, NoLogin: true}).Flags()
	flags = slices.Clip(append(flags, "--tls-pin", fmt.Sprintf("%x", sha256.Sum256(server.Certificate().Raw)), "--broker-admin"))
	for path, want := range map[string]string{
		"": "ok:", "/missing": "HTTP status 404", "/emqx": "has no process_cpu_seconds_total", "/python": "exporter",
	} {
		wantCheck(t, want, append(flags, server.URL+path)...)
	}
	note := regexp.MustCompile(`(?m)^.*note: .*gives no figures.*$`)
	for _, path := range []string{"/missing", "/emqx", "/python"} {
		_, output := runBench(append(flags, server.URL+path, "--total", "20", "--warmup", "0", "--awake", "off", "--idle-timeout", "1m")...)
		before, _, ran := strings.Cut(output, "\nguarantee")
		if width := len(note.FindString(before)); !ran || width == 0 || width > 100 {
			t.Errorf("want a note on %s of at most 100 columns, and then a summary:\n%s", path, output)
		}
	}
}

// The pages stand behind a proxy whose certificate is among the system's roots, and --tls-ca names another authority.
func TestPagesWithAPublicCertificate(t *testing.T) {
	racetest.Heavy(t)
	varz := &url.URL{Scheme: "http", Host: fmt.Sprint("127.0.0.1:", servertest.FreePort(t))}
	nats := servertest.Start(t, "jetstream", servertest.Options{NoLogin: true, Config: fmt.Sprintf("http: %q", varz.Host)})
	mqtt := servertest.Start(t, "mqtt", servertest.Options{NoTLS: true, NoLogin: true})
	pages := http.NewServeMux()
	pages.Handle("/varz", httputil.NewSingleHostReverseProxy(varz))
	pages.HandleFunc("/metrics", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "process_cpu_seconds_total 1") })
	proxy := httptest.NewTLSServer(pages)
	defer proxy.Close()
	roots := filepath.Join(t.TempDir(), "roots.pem")
	if err := os.WriteFile(roots, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: proxy.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		flags   []string
		trusted bool
	}{
		"the settings of NATS":     {nats.Flags(), true},
		"metrics without --tls-ca": {mqtt.Flags(), true},
		"metrics with --tls-ca":    {append(mqtt.Flags(), "--tls-ca", nats.CAFile), false},
	} {
		args := slices.Concat(tt.flags, []string{"--broker-admin", proxy.URL, "--check", "--idle-timeout", "1m"})
		run := startWith(t, []string{"SSL_CERT_FILE=" + roots}, args...)
		code, said := run.exitCode(t), run.waitUntilGone(t)
		want := exit.Usage
		if tt.trusted {
			want = exit.Valid
		}
		if code != want || strings.Contains(said, "trust the page's") == tt.trusted {
			t.Errorf("%s: exit code %d, want the page trusted: %t\n%s", name, code, tt.trusted, said)
		}
	}
}
