package container

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestKillAsksUntilPodmanKnowsTheEnd(t *testing.T) {
	const runsAtTheFirstLook = `echo "$1" >>"$0"
[ $(wc -l <"$0") -lt 3 ] && runs=true || runs=false
echo '[{"Id": "a", "State": {"Running": '$runs'}}]'`
	dir := t.TempDir()
	program, log := filepath.Join(dir, podman), filepath.Join(dir, "calls")
	if err := os.Symlink("/bin/sh", program); err != nil {
		t.Fatal(err)
	}
	e := Engine{Program: program, Options: []string{"-c", runsAtTheFirstLook, log}}
	o := Owner{known: []Container{{Engine: e, ID: "a", Running: true}}}
	o.KillMonitored(t.Context())
	calls, _ := os.ReadFile(log)
	if diff := cmp.Diff([]string{"kill", "container", "container"}, strings.Fields(string(calls))); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
