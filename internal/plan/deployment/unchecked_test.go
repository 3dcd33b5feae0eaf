package deployment

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"
)

func TestAllowUnchecked(t *testing.T) {
	const server, refused = "broker: nats://a\n", "refused"
	for _, tt := range []struct {
		file string
		args []string
		want any
	}{
		{server, nil, false},
		{server, []string{"--allow-unchecked"}, true},
		{server + "allow_unchecked: true", nil, true},
		{server + "allow_unchecked: false", nil, false},
		{server + "allow_unchecked: true", []string{"--allow-unchecked=false"}, false},
		{server + "allow_unchecked: true", []string{"--serve", "nats-server -p {port}"}, false},
		{server + "allow_unchecked: perhaps", nil, refused},
		{"serve: nats-server -p {port}", []string{"--allow-unchecked"}, refused},
	} {
		file := filepath.Join(t.TempDir(), "target.yml")
		var given Target
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		given.Declare(flags)
		if err := os.WriteFile(file, []byte(tt.file), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := flags.Parse(append(tt.args, "--target", file)); err != nil {
			t.Fatal(err)
		}
		var got any = refused
		if loaded, err := given.Load(nil); err == nil {
			got = slices.Contains(loaded.Args(), "--allow-unchecked")
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%q %q (-want +got):\n%s", tt.file, tt.args, diff)
		}
	}
}

func TestResumedSessionMayAllowUnchecked(t *testing.T) {
	again := Target{AllowUnchecked: "true"}
	if got, err := (Target{Broker: "nats://a"}).Restore(again, nil); err != nil || !got.Unchecked() || !got.Includes(again) {
		t.Errorf("got %+v, %v; want the flag", got, err)
	}
}
