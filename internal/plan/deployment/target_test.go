package deployment

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"felix/internal/cli"
)

var testEnviron = []string{"PW=p@ss w,0rd", "NODE=n1"}

// load writes file to DIR/t.yml, unless it is "", and loads it with the flags.
func load(t *testing.T, dir, file string, flags ...string) (Target, error) {
	t.Helper()
	if file != "" {
		name := filepath.Join(dir, "t.yml")
		if err := os.WriteFile(name, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		flags = append(flags, "--target", name)
	}
	var given Target
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	given.Declare(f)
	if err := f.Parse(flags); err != nil {
		return Target{}, err
	}
	return given.Load(testEnviron)
}

func TestLoad(t *testing.T) {
	for _, tt := range []struct{ file, flags, want string }{
		{"broker: [tls://a, b]\nsub_broker: c\ntls-ca: ca.pem\nusername: u\npassword_env: PW\nsystem: jetstream\nsystem_set: {storage: memory}", "",
			"--system jetstream --system-set storage=memory --broker tls://a,b --sub-broker c --token-env PW --user u --tls-ca DIR/ca.pem"},
		{"\ufeffurl: nats://a \r\ntoken_file: /pw\r\n\r\n", "", "--broker nats://a --broker-token /pw"},
		{"broker: redis://u:${PW}@${NODE}", "", "--broker redis://u:p%40ss%20w%2C0rd@n1"},
		{"build: make\nserve: ./s {port}\nready_timeout: 90s", "", "--serve ./s {port} --serve-dir DIR --ready-timeout 90s"},
		{"build: make\nserve: ./s {port}\ntoken_env: PW", "--broker h:1", "--broker h:1 --token-env PW"},
		{"broker: nats://u:pw@a\ntls_pin: ff", "--token /pw --tls-ca /ca", "--broker nats://a --broker-token /pw --tls-ca /ca"},
		{"broker: nats://a\nuser: u\ntoken: pw", "--broker nats://v:pw@b", "--broker nats://v:pw@b"},
		{"broker: nats://a\nsub_broker: mqtt://u:pw@b\nstream: x\nsub_stream: y", "--broker nats://c --token /pw",
			"--broker nats://c --sub-broker mqtt://u:pw@b --stream x --sub-stream y --broker-token /pw"},
		{"serve: ./s {port}\nsub_broker: b:1\nstream: x", "--sub-stream x", "--sub-broker b:1 --stream x --sub-stream x --serve ./s {port} --serve-dir DIR"},

		{"broker: nats://a\nsub_broker: t.yml\nstream: x\nsub_stream: y", "", "--sub-broker DIR/t.yml: want a file that describes one running server"},
		{"broker: nats://a\nsub_broker: hub\nstream: x\nsub_stream: y", "", "--sub-broker: --target: open DIR/hub: no such file"},
		{"", "--broker nats://a --sub-stream y", "--sub-stream needs --stream"},
		{"", "--broker nats://a --stream x --sub-stream x", "--sub-stream x: the publishers write to that very stream"},
		{"brokr: h:1", "", `DIR/t.yml:1: unknown key "brokr"; did you mean broker?`},
		{"broker: h:1\npassword: s3cret", "", `DIR/t.yml:2: unknown key "password"; keep it out of the file`},
		{"broker: h:1\nurl: h:2", "", "DIR/t.yml:2: url is given twice, first on line 1"},
		{"broker:", "", "DIR/t.yml:1: broker: want one value"},
		{"broker: nats://${NONE}", "", "DIR/t.yml:1: broker: the variable NONE is not set"},
		{"serve: x\nready_timeout: 90", "", "DIR/t.yml:2: ready_timeout: "},
		{"# nothing", "", "DIR/t.yml: want keys with values"},
		{"broker: h:1\nserve: x", "", "--serve cannot be used with --broker"},
		{"setup: ./load\nstream: orders", "", "--stream orders --serve-dir DIR"},
		{"setup: ./load", "--broker h:1", "--broker h:1"},
		{"broker: h:1", "--setup ./load", "--setup cannot be used with --broker"},
		{"", "--sub-broker h:1", "--sub-broker needs --broker"},
		{"", "--broker u:pw@h:1 --token-env PW", "--token-env cannot be used with credentials in --broker"},
		{"", "--broker=", `invalid argument "" for "--broker" flag: the value is empty`},
	} {
		dir := t.TempDir()
		target, err := load(t, dir, tt.file, strings.Fields(tt.flags)...)
		got := strings.Join(append(caseArgs(target), target.Args()...), " ")
		if err != nil {
			got = err.Error()
		}
		if usage, ok := errors.AsType[*cli.UsageError](err); ok {
			got += "; " + usage.Hint
		}
		got = strings.ReplaceAll(got, dir, "DIR")
		if got != tt.want && (err == nil || !strings.HasPrefix(got, tt.want)) {
			t.Errorf("%q with %q:\n got %s\nwant %s", tt.file, tt.flags, got, tt.want)
		}
	}
}

func TestRestore(t *testing.T) {
	fromFile, err := load(t, t.TempDir(), "broker: redis://u:s3cret@a")
	if err != nil {
		t.Fatal(err)
	}
	stored := fromFile.WithoutSecrets()
	if stored.Broker != "redis://***@a" {
		t.Fatalf("stored as %q", stored.Broker)
	}
	if got, err := stored.Restore(Target{}, nil); err != nil || got.Broker != fromFile.Broker {
		t.Errorf("from the file: got %q, %v", got.Broker, err)
	}
	stored.File = ""
	if got, err := stored.Restore(Target{Broker: "redis://u:new@a"}, nil); err != nil || got.Broker != "redis://u:new@a" {
		t.Errorf("from a flag: got %q, %v", got.Broker, err)
	}
	for _, again := range []Target{{}, {Broker: "redis://u:s3cret@another"}} {
		if _, err := stored.Restore(again, nil); err == nil {
			t.Errorf("restored from %v", again)
		}
	}
}

func TestCredentials(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "both.pem"), []byte("PEM\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	target, err := load(t, dir, "broker: tls://a\nuser: u\ntoken_env: PW\ntls_cert: both.pem")
	if err != nil {
		t.Fatal(err)
	}
	c, err := target.Credentials(testEnviron)
	if err != nil || c.Token != "u:p@ss w,0rd" || string(c.CertPEM) != "PEM\n" || string(c.KeyPEM) != "PEM\n" {
		t.Errorf("got %+v, %v", c, err)
	}
	if _, err := target.Credentials(nil); err == nil || err.Error() != "--token-env: PW is not set" {
		t.Errorf("without the variable: got %v", err)
	}
}

// caseArgs writes the system and its settings as flags.
func caseArgs(t Target) (args []string) {
	if t.System != "" {
		args = append(args, "--system", t.System)
	}
	for _, key := range slices.Sorted(maps.Keys(t.SystemSet)) {
		args = append(args, "--system-set", key+"="+t.SystemSet[key])
	}
	return args
}
