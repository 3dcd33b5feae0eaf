package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"felix/internal/record/store"
	"felix/internal/session/builds"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
)

// Both servers ran everysec, and the verdict was that always has less latency.
func TestASettingThatTheServerLacksEndsEveryCommand(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	servertest.Start(t, "redis", servertest.Options{}) // skips the test if the program is missing
	load := []string{"--bin", racetest.Command(t, builds.BenchFile), "--payload", "1KiB", "--rate", "2000"}
	serve := []string{"--system", "redis-streams", "--serve", "redis-server my.conf --port {port} --dir {dir}"}
	for _, command := range [][]string{
		slices.Concat([]string{"ab", "--arm", "everysec:system.appendfsync=everysec", "--arm", "always:system.appendfsync=always"}, serve),
		slices.Concat([]string{"run", "--system-set", "appendfsync=always"}, serve),
		{"rank", "my.yml", "redis-streams"},
	} {
		b := newBench(t)
		b.file("my.conf", "bind 127.0.0.1\nappendonly yes\n")
		b.file("my.yml", "system: redis-streams\nsystem_set: {appendfsync: always}\nserve: "+serve[3]+"\n")
		printed := b.want(2, `appendfsync=always:\s+the\s+server\s+reports\s+everysec`, slices.Concat(command, load)...)
		if !strings.Contains(printed, "env.APPENDFSYNC") {
			t.Errorf("%s: no hint says how to pass the value:\n%s", command[0], printed)
		}
		files, _ := filepath.Glob(filepath.Join(b.dir, "*", "*", store.RecordsFile))
		for _, file := range files {
			if text, _ := os.ReadFile(file); len(text) > 0 {
				t.Errorf("%s has recorded a trial", command[0])
			}
		}
	}
}
