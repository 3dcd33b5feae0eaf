package harm

import (
	"fmt"
	"math"
	"os"

	"felix/internal/cli"
	"felix/internal/machine/host"
	"felix/internal/machine/procfs"
	"felix/internal/record/finding"
	"felix/latencydemo/driver"
)

// Machine has the free bytes of the machine on which the bench starts a server. That server has no other users, but its memory
// and its disk have. A figure that is unknown is infinite.
type Machine struct {
	Memory, Disk float64
	Dir          string // in which the server gets its directory
}

// ThisMachine looks at what is free now.
func ThisMachine() Machine {
	m := Machine{Memory: math.Inf(1), Disk: math.Inf(1), Dir: os.TempDir()}
	if room, known := procfs.MemoryRoomOf(os.DirFS("/"), os.Getpid()); known {
		m.Memory = float64(max(0, room.Free))
	}
	if free, known := host.FreeSpace(m.Dir); known {
		m.Disk = float64(free)
	}
	return m
}

// Admit returns a *cli.UsageError if v does not fit, with smaller as its hint. Otherwise it states a volume that is worth a word.
func (m Machine) Admit(v driver.Volume, smaller string) (notices []string, err error) {
	const worthAWord = 1e9
	if v.Limit != "" {
		smaller += ", or add --system-set " + v.Limit
	}
	for _, part := range []struct {
		need, free float64
		place      string
	}{{v.MemoryBytes, m.Memory, "memory"}, {v.DiskBytes, m.Disk, m.Dir + " (TMPDIR)"}} {
		text, usable := fmt.Sprintf("the server needs at least %s in %s", bytesText(part.need), part.place), part.free*(1-1.0/shareOfFree)
		if !math.IsInf(usable, 1) {
			text += ", and this machine can spare " + bytesText(usable)
		}
		switch {
		case part.need > usable:
			return nil, &cli.UsageError{Err: finding.CodeNoRoom.Errorf("%s", text), Hint: smaller}
		case part.need >= min(worthAWord, usable/2) && part.need > 0:
			notices = append(notices, text)
		}
	}
	return notices, nil
}
