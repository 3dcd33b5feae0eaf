package meters

import (
	"os"
	"path/filepath"
	"slices"

	"felix/internal/machine/noise"
)

// A runTimeMeter follows the CPUs' exact run times without garbage. The zero value is that of a machine that does not tell them.
type runTimeMeter struct {
	file               *kernelFile
	buf                []byte
	now, before, rises noise.RunTimes
}

func openRunTimeMeter(root string) runTimeMeter {
	name, ok := noise.RunTimesFile(os.DirFS(root))
	if !ok {
		return runTimeMeter{}
	}
	path := filepath.Join(root, name)
	text, _ := os.ReadFile(path) // without it, there are no times
	times := noise.ParseRunTimes(string(text), nil)
	if len(times) == 0 {
		return runTimeMeter{}
	}
	const maxNumberBytes = len("9223372036854775807 ")
	return runTimeMeter{
		file: openKernelFile(path), buf: make([]byte, len(times)*maxNumberBytes),
		now: times, before: slices.Clone(times), rises: slices.Clone(times),
	}
}

// rise returns for how long the CPUs have run since the previous call, or Unknown. Their numbers are sorted, or nil for all.
func (m *runTimeMeter) rise(cpus []int) (ns int64) {
	m.before, m.now = m.now, noise.ParseRunTimes(m.file.read(m.buf), m.before)
	m.rises = m.now.Since(m.before, m.rises)
	found := 0
	for cpu, ran := range m.rises {
		if _, listed := slices.BinarySearch(cpus, cpu); listed || cpus == nil {
			ns += ran
			found++
		}
	}
	if found == 0 || found < len(cpus) {
		return Unknown
	}
	return ns
}
