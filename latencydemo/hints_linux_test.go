package main

import (
	"go/scanner"
	"go/token"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/internal/exit"
)

var (
	hintedFlag   = regexp.MustCompile(`(?:^|[ (])(--[a-z][a-z-]*)(?: ([\w.=]+))?`)
	hintedScheme = regexp.MustCompile(`\b[a-z_]+://`)
)

// follow plans a run of the system with each flag and each scheme that text names. s lends its files.
func follow(t *testing.T, s *servertest.Server, system, text string) {
	t.Helper()
	withCert := []string{"--tls-cert", s.CertFile, "--tls-key", s.KeyFile}
	uses := map[string][]string{
		"--acks": nil, "--broker": nil, "--system-set": nil, "--stream": {"--stream", "orders"}, "--payload": {"--payload", "64"},
		"--partitions": {"--partitions", "2"}, "--group-size": {"--group-size", "2"}, "--sub-conns": {"--sub-conns", "1"},
		"--fanout": {"--fanout", "0"}, "--backlog": {"--backlog", "1MB", "--rate", "1000"}, "--fault": {"--fault", "at=1s,run=true", "--rate", "1000"},
		"--ready-timeout": {"--ready-timeout", "1m"}, "--broker-admin": {"--broker-admin", "http://" + s.Addr},
		"--token": {"--token", s.TokenFile}, "--creds": {"--creds", s.TokenFile}, "--server-name": {"--server-name", "localhost"},
		"--tls-ca": {"--tls-ca", s.CAFile}, "--tls-pin": {"--tls-pin", strings.Repeat("ab", 32)}, "--tls-cert": withCert, "--tls-key": withCert,
		"--rate": {"--rate", "1000"}, "--system": nil, "--target": nil, "--subjects": {"--subjects", "10"}, "--idle-timeout": {"--idle-timeout", "2m"},
		"--streams": {"--streams", "2", "--publishers", "2"}, "--pub-conns": {"--pub-conns", "1"}, "--reply": {"--reply"},
		"--sub-stream": {"--stream", "orders", "--sub-stream", "checked"}, "--sub-broker": {"--sub-broker", s.Addr},
		"--slow": {"--slow", "*:5ms", "--rate", "100"}, "--stall": {"--stall", "*:1s:1s", "--rate", "100", "--duration", "5s"},
	}
	plan := func(args ...string) string {
		t.Helper()
		code, output := runBench(slices.Concat([]string{"--dry-run", "--system", system, "--broker", s.Addr}, args)...)
		if code != exit.Valid {
			t.Errorf("%s: %q leads to %q, which is refused:\n%s", system, text, args, output)
		}
		return output
	}
	for _, scheme := range hintedScheme.FindAllString(text, -1) {
		plan("--broker", scheme+s.Addr)
	}
	for _, match := range hintedFlag.FindAllStringSubmatch(text, -1) {
		flag, next := match[1], match[2]
		args, known := uses[flag]
		switch {
		case !known:
			t.Errorf("%s: %q names %s: add a use of it to this test", system, text, flag)
		case flag == "--system-set" && next != "" && !strings.Contains(strings.TrimSuffix(next, "="), "="):
			if name := strings.TrimSuffix(next, "="); !strings.Contains(plan(), " "+name+" = ") {
				t.Errorf("%s: %q names %s, which is no setting", system, text, name)
			}
		case flag == "--system-set" && next != "", flag == "--acks" && (next == "none" || strings.HasPrefix(next, "per_")):
			plan(flag, next)
		case args != nil:
			plan(args...)
		}
	}
}

// textsIn returns the string literals of a Go file.
func textsIn(t *testing.T, file string) (texts []string) {
	t.Helper()
	source, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile(file, -1, len(source)), source, nil, 0)
	for _, kind, text := s.Scan(); kind != token.EOF; _, kind, text = s.Scan() {
		if kind == token.STRING && text[0] == '"' { // a raw string is a script or a configuration
			texts = append(texts, strings.Trim(text, `"`))
		}
	}
	return texts
}

// The hint of a failed login to Kafka or MQTT named --creds, which was then refused.
func TestHintsNameWhatTheSystemTakes(t *testing.T) {
	files := servertest.Start(t, "redis", servertest.Options{})
	ofServers := strings.NewReplacer("--config", "", "--jetstream", "")
	for _, system := range workload.Systems()[1:] {
		t.Run("source of "+system.String(), func(t *testing.T) {
			pattern := "systems/" + strings.TrimSuffix(system.String(), "-streams") + "/*.go"
			if system == workload.SystemNATS || system == workload.SystemJetStream {
				pattern = "systems/nats/internal/*/*.go"
			}
			sources, _ := filepath.Glob(pattern) // the pattern is valid
			if len(sources) == 0 {
				t.Fatalf("no file matches %s", pattern)
			}
			for _, file := range sources {
				pkg, name := filepath.Base(filepath.Dir(file)), filepath.Base(file)
				ofOther := system == workload.SystemNATS && (pkg == "jetstream" || name == "store.go") || // its hint is for streams of the run
					system == workload.SystemJetStream && name == "core.go" ||
					system == workload.SystemRedis && strings.HasPrefix(name, "streams")
				if ofOther || strings.HasSuffix(name, "_test.go") {
					continue
				}
				for _, text := range textsIn(t, file) {
					if text = ofServers.Replace(text); strings.Contains(text, "--") {
						follow(t, files, system.String(), text)
					}
				}
			}
		})
	}

	refused := func(t *testing.T, system, want string, args ...string) {
		t.Helper()
		_, said := start(t, slices.Concat([]string{"--check", "--system", system}, args)...).finish(t, exit.Usage)
		cause, hint, _ := strings.Cut(said, "hint: ")
		if !strings.Contains(cause, want) || strings.Contains(hint, "--creds") != (want == "login" && (system == "nats" || system == "jetstream")) {
			t.Errorf("%q: got %q, want %q, and --creds only for a login to NATS", args, said, want)
		}
		follow(t, files, system, hint)
	}
	for _, system := range []string{"nats", "jetstream", "mqtt", "redis"} {
		t.Run("server of "+system, func(t *testing.T) {
			s := servertest.Start(t, system, servertest.Options{})
			refused(t, system, "login", "--broker", s.Addr, "--tls-ca", s.CAFile)
			refused(t, system, "login", "--broker", "alice:wrong@"+s.Addr, "--tls-ca", s.CAFile)
			refused(t, system, "unknown authority", "--broker", s.Addr)
			refused(t, system, "wants TLS", "--broker", s.Addr, "--system-set", "tls=off")
		})
	}
	t.Run("login to kafka", func(t *testing.T) { // refused before a connection is made
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		refused(t, "kafka", "login", "--broker", "SASL_SSL://"+l.Addr().String(), "--system-set", "sasl=plain")
		refused(t, "kafka", "login", "--broker", "SASL_SSL://no-user-at-all@"+l.Addr().String())
	})
}

// What users of other MQTT clients type, on a real server.
func TestHabitsOfMQTT(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for scheme, o := range map[string]servertest.Options{"tcp://": {NoTLS: true}, "ssl://": {}} {
		s := servertest.Start(t, "mqtt", o)
		file := filepath.Join(t.TempDir(), "record.json")
		args := []string{
			"--system", "mqtt", "--broker", scheme + s.Addr, "--token", s.TokenFile, "--stream", "bench/%i", "--system-set", "qos=0",
			"--total", "100", "--allow-undersized", "--warmup", "0", "--json", file,
		}
		if !o.NoTLS {
			args = append(args, "--tls-ca", s.CAFile)
		}
		_, said := start(t, args...).finish(t, exit.Valid)
		records := recordsIn(t, file)
		if len(records) != 1 {
			t.Fatalf("%s: no record: %s", scheme, said)
		}
		r := records[0]
		if r.Counts.Delivered != 100 || r.Promise.TLS == o.NoTLS || r.Case.Acks != workload.AcksNone ||
			strings.Contains(r.Case.Key, "qos") || r.Config.System["qos"].Value != "0" {
			t.Errorf("%s: %d delivered in %s, %v, qos %v", scheme, r.Counts.Delivered, r.Case.Key, r.Promise, r.Config.System["qos"])
		}
		if !strings.Contains(strings.Join(r.Warnings, "\n"), "--streams") {
			t.Errorf("%s: warnings %q, want one that names --streams", scheme, r.Warnings)
		}
	}
}
