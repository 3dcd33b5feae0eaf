package deployment

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Refusals came one a try.
func TestAllRefusalsAtOnce(t *testing.T) {
	for _, tt := range []struct {
		file string
		want []string
	}{
		{"linger.mss=1\nacks=2\ntransactional.id=s3cret\ns3cret==\ns3cret2==", []string{
			"FILE: 4 things are refused:\n", "\n  linger.mss: the bench cannot honour this key\n    hint: did you mean linger.ms?\n",
			"\n  acks: ", "\n  transactional.id: ", "\n  a line has a word",
		}},
		{omb + "replicationFactor: 0\nproducerConfig: >\n acks=1\nconsumerConfig: |\n =s3cret\ntopicConfig: |\n cleanup.policy=compact", []string{
			"4 things", "replicationFactor: ", "line 4: producerConfig: ", "a line lacks its key", "cleanup.policy: ",
		}},
		{`{"url": "nats://a", "creds": "op://s3cret", "jetstream_domain": "hub", "socks_proxy": "p"}`, []string{
			"3 things", "creds: ", "jetstream_domain: ", "socks_proxy: ",
		}},
		{"brokr: h:1\npassword: s3cret\nready_timeout: 90\nsystem_set:\n  a:\n  b: [1]", []string{
			"5 things", `line 1: unknown key "brokr"`, "line 2: ", "line 3: ready_timeout", "line 5: system_set: a", "line 6: system_set: b",
		}},
		{login + "transactional.id=t\nsasl.mechanism=GSSAPI", []string{"2 things", "transactional.id: ", "sasl.mechanism: the bench cannot log in"}},
		{omb + "commonConfig: |\n sasl.mechanism=gssapi\n security.protocol=SASL_SSL\nproducerConfig: transactional.id=t", []string{"2 things"}},
		{"# a \\\nacks=2\nclient.id=C:\\users\\\r\n s3cret=x\ntransactional.id=t", []string{"3 things", "four hex digits", "acks: ", "transactional.id: "}},
		{plain + "username=u password=s3cret;\nssl.truststore.location=none.jks\nssl.keystore.location=none.p12\nacks=2", []string{
			"3 things", "acks: ", "ssl.truststore.location: ", "ssl.keystore.location: ",
		}},
		{`{"url": "nats://a", "creds": "none.creds", "ca": "none.pem", "socks_proxy": "p"}`, []string{"3 things", "socks_proxy: ", "none.creds", "none.pem"}},
		{"broker: h\nserve: x\ntls_key: k", []string{"3 things", "--serve cannot be used", "--tls-key needs", "want a port"}},
		{login + strings.Repeat("ssl.k.x=1\n", 2) + manyKeys(500), []string{"more than 50 things", "k.48: "}},
	} {
		got := described(t, tt.file, "")
		for _, want := range tt.want {
			if !strings.Contains(got, want) {
				t.Errorf("%.200q: %q is not in\n%s", tt.file, want, got)
			}
		}
	}

	target, err := load(t, t.TempDir(), "broker: tls://a\ntls_ca: a.pem\ntls_cert: b.pem\ntoken_env: NONE")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := target.Credentials(nil); err == nil || !strings.HasPrefix(err.Error(), "3 things") {
		t.Errorf("two missing files and a variable: %v", err)
	}
}

func manyKeys(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "ssl.k.%d=1\n", i)
	}
	return b.String()
}

// The file has every key that the ConfigDef of a client of Kafka 4.4 has, with each of its defaults.
func TestKeysOfJavasClients(t *testing.T) {
	defaults, err := os.ReadFile("testdata/kafka-defaults.txt")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for line := range strings.Lines(string(defaults)) {
		key, _, _ := strings.Cut(line, "=")
		for _, entry := range []string{line, key + "="} {
			// With this protocol, no key of TLS or SASL is passed over.
			if _, err := load(t, dir, login+"sasl.username=u\nsasl.password=p\n"+entry, "--broker", "h:1"); err != nil {
				t.Errorf("%q: %v", entry, err)
			}
		}
	}
}

// A store without a MAC was refused, although Java reads it.
func TestPKCS12AsJavaReadsIt(t *testing.T) {
	for _, tt := range []struct{ store, password, refusal string }{
		{"no-mac-plain.p12", "of-store", ""},
		{"no-mac-plain.p12", "", ""},
		{"no-mac.p12", "of-store", ""},
		{"no-mac.p12", "of-nobody", "pkcs12: "},
		{"no-mac.p12", "", "pkcs12: "},
		{"plain.p12", "", ""},
		{"plain.p12", "of-nobody", "password incorrect"},
	} {
		store, _ := filepath.Abs(filepath.Join("testdata", tt.store)) // the store is then not found
		target, err := load(t, t.TempDir(), login+"ssl.truststore.location="+store+"\nssl.truststore.password="+tt.password)
		if err != nil {
			t.Fatal(err)
		}
		c, err := target.Credentials(nil)
		block, _ := pem.Decode(c.CAPEM)
		opened := block != nil && bytes.Contains(block.Bytes, []byte("test ca"))
		if opened != (tt.refusal == "") || !opened && !strings.Contains(fmt.Sprint(err), tt.refusal) {
			t.Errorf("%+v: opened %v, error %v", tt, opened, err)
		}
	}
}

// --server-name cannot help a certificate that has only a common name, which is what this key is mostly for.
func TestAdviceWhereJavaVerifiesNoName(t *testing.T) {
	target, err := load(t, t.TempDir(), login+"ssl.endpoint.identification.algorithm=")
	var reading strings.Builder
	target.WriteReading(&reading)
	if got := reading.String(); err != nil || !strings.Contains(got, "--tls-pin") || strings.Contains(got, "--server-name") {
		t.Errorf("error %v, and the dry run says:\n%s", err, got)
	}
}

// Only creds had its variables expanded.
func TestPathsOfANATSContext(t *testing.T) {
	t.Setenv("HOME", "/home/u")
	t.Setenv("CERTS", "~/certs")
	t.Setenv("NONE", "")
	for file, want := range map[string]string{
		`{"url": "nats://a", "description": "", "nkey": "$HOME/n", "cert": "${CERTS}/c", "key": "~/k", "ca": "$CERTS/ca"}`: "--broker tls://a " +
			"--nkey /home/u/n --tls-ca /home/u/certs/ca --tls-cert /home/u/certs/c --tls-key /home/u/k",
		`{"url": "nats://a", "description": "", "ca": "$NONE"}`: "--broker nats://a",
	} {
		if got := described(t, file, ""); got != want {
			t.Errorf("%s:\n got %s\nwant %s", file, got, want)
		}
	}
}

func TestSchemeOfNATSLeavesTLSOpen(t *testing.T) {
	for _, tt := range []struct {
		target     Target
		scheme     string
		mayUpgrade bool
	}{
		{Target{Broker: "NATS://a"}, "nats", true},
		{Target{Broker: "nats://a", CAFile: "ca.pem"}, "tls", false},
		{Target{Broker: "nats://a", Pin: "ff"}, "tls", false},
		{Target{Broker: "redis://a", CAFile: "ca.pem"}, "redis", false},
		{Target{Broker: "a:4222"}, "", false},
	} {
		if n, err := tt.target.Nodes(); err != nil || n.Scheme != tt.scheme || n.MayUpgrade != tt.mayUpgrade {
			t.Errorf("%+v: got %+v, %v", tt, n, err)
		}
	}
}

func TestWarnOfRepeats(t *testing.T) {
	for args, want := range map[string]string{
		"--broker nats://u:s3cret@a --rate 5 --broker=redis://u:s3cret@b": "redis://***@b",
		"run --target a.yml --target b.yml":                               "b.yml",
		"--broker a:1 --broker a:1 --sub-broker b:1 --target a.yml":       "",
		"--broker a:1 -- --broker b:1":                                    "",
		"--broker a:1 --broker":                                           "",
	} {
		var said strings.Builder
		WarnOfRepeats(&said, "matrix", strings.Fields(args))
		got := said.String()
		if strings.Contains(got, "matrix rank") != (want != "") || !strings.Contains(got, want) || strings.Contains(got, "s3cret") {
			t.Errorf("%s: got %q, want %q", args, got, want)
		}
	}
}
