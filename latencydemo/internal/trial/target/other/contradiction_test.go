package other

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/cli"
	"felix/internal/record/finding"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/runplan"
)

type withSettings struct{ driver.Driver }

func (withSettings) Settings() []driver.Setting {
	return []driver.Setting{{Name: "max-size"}, {Name: "replicas", ByClient: true}}
}

func TestAValueThatTheServerLacksIsRefused(t *testing.T) {
	served := func(s *runningServer) { s.trial.UsersServer = true }
	running := func(s *runningServer) { s.trial.UsersServer, s.plan.External = true, &runplan.External{} }
	for _, tt := range []struct {
		name, given, told string
		edit              func(*runningServer)
		hint              string // "" if the run may begin
	}{
		{"max-size", "1GB", "3MB", served, `write "$MAX_SIZE" for its value in the command, and vary env.MAX_SIZE in place of system.max-size`},
		{"max-size", "1GB", "1000MB", running, "does not configure a running server"},
		{"max-size", "1GB", "0", func(s *runningServer) { s.trial.Case.Setup = "x" }, "the same value as --setup"},
		{"max-size", "2m", "60s", func(*runningServer) {}, "start a server that allows it with --serve"},
		{"replicas", "3", "3,1", func(s *runningServer) { running(s); s.target.StreamsNamed = true }, "neither your stream"},
		{"replicas", "a=1,b=2", "a=1,b=3", running, "running server"},
		{"replicas", "b=0.50,a=TRUE", "a=true,b=0.5", running, ""},
		{"max-size", "1GB", "1024MB", running, ""},
		{"max-size", "1GB", "", running, ""},
		{"replicas", "auto", "3", running, ""},
		{"tls", "off", "on", running, ""},
	} {
		s := runningServer{otherSystem: &otherSystem{plan: &runplan.Plan{}, system: withSettings{}}, target: &driver.Server{}}
		s.trial.Case.SystemSet = map[string]string{tt.name: tt.given}
		tt.edit(&s)
		err := s.checkGiven(map[string]string{tt.name: tt.told})
		refusal, refused := errors.AsType[*cli.UsageError](err)
		if refused != (tt.hint != "") || refused && !strings.Contains(refusal.Hint, tt.hint) {
			t.Errorf("%s=%s, told %s: got %#v, want the hint %q", tt.name, tt.given, tt.told, err, tt.hint)
		} else if refused {
			want := []string{fmt.Sprintf("--system-set %s=%s: the server reports %s", tt.name, tt.given, tt.told), finding.CodeSettingNotApplied.String()}
			if diff := cmp.Diff(want, []string{refusal.Err.Error(), finding.CodeOf(err).String()}); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		}
	}
}

func TestSpellingsAreTheSameOnlyIfTheirValuesAre(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	pick := func(texts ...string) string { return texts[random.IntN(len(texts))] }
	for _, spell := range []func(int) string{
		func(n int) string {
			return pick(fmt.Sprint(n, "GB"), fmt.Sprint(n<<10, "mb"), fmt.Sprint(n<<20, "KiB"), fmt.Sprint(int64(n)<<30))
		},
		func(n int) string {
			return pick(fmt.Sprint(n, "m"), fmt.Sprint(60*n, "s"), (time.Duration(n) * time.Minute).String())
		},
	} {
		for range 300 {
			x, y := 1+random.IntN(3), 1+random.IntN(3)
			if a, b := spell(x), spell(y); sameValue(a, b) != (x == y) {
				t.Fatalf("%s and %s are the same: %t", a, b, x != y)
			}
		}
	}
}
