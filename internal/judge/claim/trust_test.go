package claim_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/claim"
	"felix/internal/plan/workload"
)

func TestDemands(t *testing.T) {
	base := claim.Side{Env: map[string]string{"LD_PRELOAD": "/tmp/x.so"}}
	base.Case.Setup = "./load {port}"
	base.Case.Fault.Run = `echo "hi"`
	base.Case.PayloadFile = workload.PayloadFile{Path: "/home/me/notes"}
	c := claim.Claim{Base: &base, Head: claim.Side{Env: base.Env}}
	c.Head.Case.BrokerSet = map[string]string{"log_capacity": "8", "pub_inflight_bytes": "1.5MiB", "tls_key": "key.pem", "--serve": "x"}
	c.Head.Case.SystemSet = map[string]string{
		"sasl": "scram-sha-256", "version": "3.1.1", "output_buffer": "32mb 8mb 60", "max_bytes": "-1", "queue_type": "quorum",
		"max_pending": "1MB; log_file: x", "peer": "example.org:4222", "write_deadline": "$SECRET",
	}
	want := []string{
		`set the variable "LD_PRELOAD=/tmp/x.so"`,
		`apply --broker-set "--serve=x"`,
		`apply --broker-set "tls_key=key.pem"`,
		`apply --system-set "max_pending=1MB; log_file: x"`,
		`apply --system-set "peer=example.org:4222"`,
		`apply --system-set "write_deadline=$SECRET"`,
		`run the command "./load {port}"`,
		`run the command "echo \"hi\""`,
		`read and send the file "/home/me/notes"`,
	}
	if diff := cmp.Diff(want, c.Demands(func(string) bool { return false })); diff != "" {
		t.Error(diff)
	}
}

func TestOwnClaimsDemandNothing(t *testing.T) {
	files, _ := filepath.Glob("../../../results/reference/*.json")
	n := 0
	for _, file := range files {
		if name := claim.Name(file); name == "session" {
			continue
		}
		c, err := claim.Read(file)
		if err != nil {
			t.Fatal(err)
		}
		n++
		if demands := c.Demands(func(string) bool { return false }); len(demands) > 0 {
			t.Errorf("%s demands %q", file, demands)
		}
	}
	if n == 0 {
		t.Error("found no claim")
	}
}

func TestControlCharactersAreRefused(t *testing.T) {
	text, err := os.ReadFile("../../../results/reference/relay-4k.json")
	if err != nil {
		t.Fatal(err)
	}
	for _, place := range []string{`"name": "`, `"cpu": "`, `"profile": "`, `"sysctls`} {
		for _, control := range []string{`\u001b[2K`, `\r`, `\n`, `\u009b`, `\u202e`} {
			_, err := claim.Parse(bytes.Replace(text, []byte(place), []byte(place+control), 1))
			if err == nil || !strings.Contains(err.Error(), "control character") || strings.ContainsAny(err.Error(), "\x1b\r\n\u009b\u202e") {
				t.Errorf("%s%s: error %q", place, control, err)
			}
		}
	}
}
