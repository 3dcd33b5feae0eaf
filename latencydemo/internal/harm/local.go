package harm

import (
	"context"
	"os"

	"felix/internal/machine/procfs"
	"felix/latencydemo/driver"
)

// WithMemoryLimit adds the memory limit of a local server's container or service to its survey, which may be nil. Most servers do
// not know of that limit, and the kernel kills them there. Without such a limit it returns the survey as it is. whose is
// as "the server's".
func WithMemoryLimit(survey driver.Survey, whose string, pid, messageBytes int) driver.Survey {
	if room, _ := procfs.MemoryRoomOf(os.DirFS("/"), pid); !room.ByCgroup {
		return survey
	}
	limit := memoryLimit{whose: whose, pid: pid, messageBytes: messageBytes}
	if survey == nil {
		return limit
	}
	return Together(survey, limit)
}

type memoryLimit struct {
	whose             string
	pid, messageBytes int
}

func (m memoryLimit) Look(context.Context) (look driver.Look, _ error) {
	const overhead, copies = 128, 2 // a server with a garbage collector grows to twice of what it holds
	room, alive := procfs.MemoryRoomOf(os.DirFS("/"), m.pid)
	if !alive { // as after --fault; the room then keeps its latest figures
		return look, nil
	}
	look.Rooms = []driver.Room{{
		Name: "the memory limit of " + m.whose + " container or service", Hint: "raise that limit",
		Size: room.Size, Free: room.Free, PerMessage: float64(copies * (m.messageBytes + overhead)), Frees: true, Guessed: true,
	}}
	return look, nil
}

func (memoryLimit) Close() {}
