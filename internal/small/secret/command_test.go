package secret_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

func TestCommand(t *testing.T) {
	for command, want := range map[string]string{
		"./server --port {port} --pass s3cret -v":        "./server --port {port} --pass *** -v",
		"./server --auth=s3cret --user alice":            "./server --auth=*** --user ***",
		"redis-server --requirepass 'two words' & wait":  "redis-server --requirepass *** & wait",
		"./server -token -9xY":                           "./server -token ***",
		"./server --pass \\\n s3cret":                    "./server --pass \\\n ***",
		"./server --pass '$literal'":                     "./server --pass ***",
		`API_SECRET="a b" ./server`:                      "API_SECRET=*** ./server",
		"env SIGNING_KEY=s3cret GOGC=50 ./server":        "env SIGNING_KEY=*** GOGC=50 ./server",
		"pin=1234 ./server --env k=s3cret":               "pin=*** ./server --env k=***",
		"export A='x y'; env -i b=s3cret ./server":       "export A=***; env -i b=*** ./server",
		"docker run --rm -eA=x --env=B=y -e 'C=z' nats":  "docker run --rm -eA=*** --env=B=*** -e C=*** nats",
		"sudo --login KEY=s3cret ./server":               "sudo --login KEY=*** ./server",
		"sh -c 'KEY=s3cret ./server -v'":                 "sh -c 'KEY=*** ./server -v'",
		"KEY=${KEY:-s3cret} PROFILE=s3cret ./server":     "KEY=*** PROFILE=*** ./server",
		"docker run -e PGPASSWORD=s3cret nats":           "docker run -e PGPASSWORD=*** nats",
		`sh -c "./server --pass s3cret"`:                 "sh -c './server --pass ***'",
		"./server --routes nats://a:b1@h:1,nats://c:d@i": "./server --routes ***",
		"./server --peer alice:p@ss@{host}:{port}":       "./server --peer ***@{host}:{port}",
		"./server --peer=t0ken@localhost:4222":           "./server --peer=***@localhost:4222",
		"./server --set a=1,token=s3cret,b=2":            "./server --set a=***",
		"./server --url 'http://h/?a=1&token=s3cret'":    "./server --url ***",
		`./server --config '{"password": "s3cret"}'`:     "./server --config ***",
	} {
		if got := secret.Command(command); got != want {
			t.Errorf("Command(%q) = %q, want %q", command, got, want)
		}
	}
}

// A text that is no shell command loses only the secrets that are recognized.
func TestOptions(t *testing.T) {
	for text, want := range map[string]string{
		"--routes nats://a:b1@h:1,nats://c:d@i": "--routes nats://***@h:1,nats://***@i",
		"--set a=1,token=s3cret,b=2":            "--set a=1,token=***,b=2",
		"--url 'http://h/?a=1&token=s3cret'":    "--url 'http://h/?a=1&token=***'",
		`--config '{"password": "s3cret"}'`:     `--config '{"password": "***"}'`,
	} {
		if got := secret.Options(text); got != want {
			t.Errorf("Options(%q) = %q, want %q", text, got, want)
		}
	}
	for _, text := range []string{
		`--auth $(cat file) --secret "$(cat file)" --peer "nats://a:$PW@h"`, "./server --auth; echo done", "--password-file users",
		"go run example.com/server@v1.2.3", "git clone git@example.com:a/b", "docker run nats:2@sha256:0123",
		"make --author alice --bypass cache", "./server --set size=1 --override log.dirs=x",
	} {
		if got := secret.Options(text); got != text {
			t.Errorf("Options(%q) = %q, want it unchanged", text, got)
		}
	}
}

func TestCommandLeavesTheRest(t *testing.T) {
	for _, command := range []string{
		"nats-server  -p {port} --tlscert {cert} --tlskey '{key}'",
		`./server --pass "$PW" --token ${T} --auth $(cat pw.txt) --secret "$(cat pw.txt)" --peer "nats://$HOST:4222"`,
		"./server --no-auth --port {port}", "./server -auth -port {port}", "./server --auth=false --auth {dir}/users",
		`GOGC=50 GODEBUG=gctrace=1,madvdontneed=1 CGO_ENABLED=0 KEY="$KEY" ADDR={host}:{port} KEY_FILE=k.pem PATH=bin:$PATH ./server`,
	} {
		if got := secret.Command(command); got != command {
			t.Errorf("Command(%q) = %q, want it unchanged", command, got)
		}
	}
}

func TestArgs(t *testing.T) {
	for args, want := range map[string]string{
		"--broker alice:s/3@cret@127.0.0.1:1 --token file": "--broker ***@127.0.0.1:1 --token file",
		"--broker=t0ken@h --token=file":                    "--broker=***@h --token=file",
		"--broker ws://h/mqtt --sub-broker wss://i/":       "--broker ws://h/mqtt --sub-broker wss://i/",
		"--broker=wss://a:b@h:1/t0ken?x=y@z,w":             "--broker=wss://***@h:1/***?***",
		"rank ws://h/ws?sig=1 b=ws://i/t0ken":              "rank ws://h/ws?*** b=ws://i/***",
		"--broker alice:1@h":                               "--broker ***@h",
		"--broker-admin http://a/m?token=s3cret,http://b":  "--broker-admin http://a/m?token=***,http://b",
		"--broker-admin http://alice:s3cret@h:8080":        "--broker-admin http://***@h:8080",
		"--head-set payload=1,env.DB_PASS=s3cret,batch=2":  "--head-set payload=1,env.DB_PASS=***,batch=2",
		"--arm=auth:env.URL=nats://a:s3cret@h":             "--arm=auth:env.URL=***",
		"--arm auth:payload=256 --base HEAD@{1}":           "--arm auth:payload=256 --base HEAD@{1}",
		"--client-set auth_token=s3cret":                   "--client-set auth_token=***",
		"--serve=TOKEN=s3cret --build A=x --launch srun":   "--serve=TOKEN=*** --build A=*** --launch srun",
		"--head-set env.WORKERS=4,env.OPTS=a=b":            "--head-set env.WORKERS=4,env.OPTS=***",
	} {
		if got := secret.Args(strings.Fields(args)); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("Args(%s) = %s, want %s", args, got, want)
		}
	}
}

// randomSecret returns a secret with characters that are special to a shell or in an address. Its beginning and end are
// marks that nothing else in a test has.
func randomSecret(r *rand.Rand) string {
	special := []rune(` '"\$@:/=&;|<>(){}*#%?-é` + "`")
	text := "Qx7"
	for range r.IntN(8) {
		text += string(special[r.IntN(len(special))])
	}
	return text + "Zq9"
}

// Wherever a secret stands and whatever its characters are, no part of it survives, and the child gets all of it.
func TestNoSecretSurvives(t *testing.T) {
	r := rand.New(rand.NewPCG(28, 2))
	for range 2000 {
		value := randomSecret(r)
		name := []string{"token", "auth", "requirepass", "client_secret", "PASSWORD"}[r.IntN(5)]
		quoted := phrase.Shell(value)
		command := []string{
			fmt.Sprintf("./server --%s %s --port {port}", name, quoted),
			fmt.Sprintf("./server -p {port} -%s=%s", name, quoted),
			fmt.Sprintf("cd x && %s=%s ./server {port}", name, quoted),
		}[r.IntN(3)]
		for range r.IntN(3) {
			command = phrase.Shell("sh", "-c", command)
		}
		args := [][]string{
			{"--serve", command}, {"--build=" + command}, {"--broker", "alice:" + value + "@h:1"},
			{"--head-set", "batch=2,env." + name + "=" + value},
		}[r.IntN(4)]

		argv, env := secret.Pack(args)
		shown := fmt.Sprint(argv, secret.Hide(fmt.Sprintf("bad %s (%q)", value, value), args...))
		if strings.Contains(shown, "Qx7") || strings.Contains(shown, "Zq9") {
			t.Fatalf("%q shows as %s", args, shown)
		}
		for _, variable := range env {
			name, value, _ := strings.Cut(variable, "=")
			t.Setenv(name, value)
		}
		if got, err := secret.Unpack(argv); err != nil || !slices.Equal(got, args) {
			t.Fatalf("%q is unpacked as %q, %v", args, got, err)
		}
		if masked := secret.Args(args); !slices.Equal(secret.Args(masked), masked) {
			t.Fatalf("%q changes when it is masked again: %q", masked, secret.Args(masked))
		}
	}
}

// No input makes the package panic, a command changes only by getting a mask, and Words undoes phrase.Shell.
func FuzzCommand(f *testing.F) {
	f.Add(`A_TOKEN=x sh -c "./server --pass 'a b' nats://u:p@h:1" --auth=\`)
	f.Add(`'{"secret": "x"}' --pass "$(cat f`)
	f.Fuzz(func(t *testing.T, command string) {
		if masked := secret.Command(command); masked != command && !secret.IsMasked(masked) {
			t.Errorf("Command(%q) = %q: changed, but without a mask", command, masked)
		}
		secret.Hide(command, "--serve", command, command)
		if got := secret.Words(phrase.Shell("a", command)); !slices.Equal(got, []string{"a", command}) {
			t.Errorf("Words(Shell(%q)) = %q", command, got)
		}
	})
}

func TestStoredArgsLoseOnlyRecognizedSecrets(t *testing.T) {
	for _, tt := range []struct{ stored, want []string }{
		{[]string{"--serve", "srv --user bench gone/data --pass s3cret"}, []string{"--serve", "srv --user bench gone/data --pass ***"}},
		{[]string{"--set", "env.MODE=Fast"}, []string{"--set", "env.MODE=Fast"}},
		{[]string{"--head-set", "env.MODE=Fast,env.TOKEN=s3cret"}, []string{"--head-set", "env.MODE=Fast,env.TOKEN=***"}},
	} {
		if diff := cmp.Diff(tt.want, secret.StoredArgs(tt.stored)); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}
