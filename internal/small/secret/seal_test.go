package secret_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/small/secret"
)

// The digests of these tests are those of Python's hashlib.pbkdf2_hmac. Stored keys depend on them.
const (
	redisCommand = "redis-cli -a s3cret ping"
	redisSealed  = "redis-cli ***76e28662a836"
)

func TestSeal(t *testing.T) {
	for command, want := range map[string]string{
		"":                   "",
		"./scripts/load.sh":  "./scripts/load.sh",
		redisCommand:         redisSealed,
		" " + redisCommand:   redisSealed,
		redisSealed:          redisSealed,
		"K='a s3cret' ./x":   "./x ***c9b6fc10afcb",
		"K=$(echo s3cret) x": "sh ***167ed64da965",
		"./x<<<s3cret":       "./x ***8b09cac5b0dd",
		"'a s3cret'":         "sh ***d749dcf27b15",
	} {
		if diff := cmp.Diff(want, secret.Seal(command)); diff != "" {
			t.Errorf("Seal(%q) (-want +got):\n%s", command, diff)
		}
		if got := secret.Reveal(want); command != want && got != strings.TrimSpace(command) {
			t.Errorf("Reveal(%q) = %q", want, got)
		}
	}
	if unknown := "redis-cli ***000000000000"; secret.Reveal(unknown) != unknown || !secret.IsSealed(unknown) {
		t.Errorf("%q is not left sealed", unknown)
	}
}

// Wherever a flag takes a command, only its digest is shown, and a child gets the command.
func TestArgsSealCommands(t *testing.T) {
	for _, args := range [][]string{
		{"--setup", "CMD"}, {"--setup=CMD"}, {"--launch", "CMD"}, {"--fault", "at=1s,run=CMD"}, {"--fault=at=1s, RUN =CMD"},
		{"--set", "setup=none,CMD"}, {"--only=fault=kill,at=1s+run=CMD"}, {"--head-set", "batch=2,setup=CMD"},
		{"--arm", "a:fault=run=CMD"}, {"--limit", "p99 < 5ms at setup=WORD batch=2"},
	} {
		with := func(command string) []string {
			spell := strings.NewReplacer("CMD", command, "WORD", strings.ReplaceAll(command, " ", "·"))
			return strings.Split(spell.Replace(strings.Join(args, "\n")), "\n")
		}
		for _, given := range []string{redisCommand, redisSealed} {
			if diff := cmp.Diff(with(redisSealed), secret.Args(with(given))); diff != "" {
				t.Errorf("Args (-want +got):\n%s", diff)
			}
		}
		argv, env := secret.Pack(with(redisCommand))
		for _, variable := range env {
			name, value, _ := strings.Cut(variable, "=")
			t.Setenv(name, value)
		}
		got, err := secret.Unpack(argv)
		if diff := cmp.Diff(with(redisCommand), got); diff != "" || err != nil {
			t.Errorf("Unpack: %v (-want +got):\n%s", err, diff)
		}
	}
}

func TestKey(t *testing.T) {
	word := func(command string) string { return strings.ReplaceAll(command, " ", "·") }
	for _, key := range []string{"payload=1 setup=CMD batch=2", "fault=at=1s,run=CMD", "fault=at=1s,kill setup=./x system.setup=a·b"} {
		spelled, sealed := strings.ReplaceAll(key, "CMD", word(redisCommand)), strings.ReplaceAll(key, "CMD", word(redisSealed))
		got := []string{secret.Key(spelled), secret.Key(sealed), secret.RevealKey(sealed)}
		if diff := cmp.Diff([]string{sealed, sealed, spelled}, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}

// A server may print its variables. Our own texts keep a word that happens to be the value of one.
func TestHideOutput(t *testing.T) {
	args := []string{"--serve", "env SIGNING_KEY=hunter22 LOG=info GOMEMLIMIT=1000MiB ./server"}
	const text = "info: hunter22 1000MiB"
	got := []string{secret.HideOutput(text, args...), secret.Hide(text, args...)}
	if diff := cmp.Diff([]string{"info: *** 1000MiB", text}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestHidesSetting(t *testing.T) {
	for command, want := range map[string]bool{
		"WORKERS=4 ./server": true, "DB_PASS=s3cret GOGC=50 ./server --auth=s3cret --peer=a:b@localhost": false,
	} {
		if got := secret.HidesSetting(secret.Command(command)); got != want {
			t.Errorf("%s: got %v, want %v", command, got, want)
		}
	}
}
