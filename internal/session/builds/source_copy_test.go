//go:build unix

package builds

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// Both sides of a comparison are prepared at once, so one starts processes while the other copies its binary.
func TestCopiesRunWhileOthersStartProcesses(t *testing.T) {
	from, err := exec.LookPath("true")
	if err != nil {
		t.Fatal(err)
	}
	var sides sync.WaitGroup
	for range 8 {
		dir := t.TempDir()
		sides.Go(func() {
			for i := range 50 {
				to := filepath.Join(dir, fmt.Sprint(i))
				err := copyBinary(from, to)
				if err == nil {
					cmd := exec.CommandContext(t.Context(), to)
					cmd.Args[0] = "true" // a program of many names goes by this one
					err = cmd.Run()
				}
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	sides.Wait()
}
