package redis

import (
	"context"
	"fmt"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/disk"
	"felix/latencydemo/systems/redis/resp"
)

// This file watches the disk. A server that cannot write a snapshot or its append-only file refuses all writes, also a DEL.

// files says how the load reaches the disk.
type files struct {
	appended  float64 // the bytes that a message adds to the append-only file, or 0
	snapshots bool
}

// snapshotCopies is how often an entry is on the disk: the server writes a snapshot beside the one before.
const snapshotCopies = 2

// takesSnapshots assumes the default of a server that does not tell.
func takesSnapshots(ctx context.Context, c *resp.Client) bool {
	told := c.Do(ctx, "CONFIG", "GET", "save")
	return told.Err != nil || len(told.Items) == 0 || told.Field("save").Text != ""
}

// diskOf returns the disk of a server on this machine, which has changed to its dir.
func diskOf(s *driver.Server) (size, free int64, known bool) {
	return disk.Space(fmt.Sprintf("/proc/%d/cwd", s.Pid))
}

// freeForSnapshots returns how many bytes of new entries the snapshots have room for, or 0 if they are not known to set a limit.
func freeForSnapshots(ctx context.Context, c *resp.Client, t *driver.Trial, s *driver.Server) int64 {
	_, free, known := diskOf(s)
	if !t.InUse || !known || !takesSnapshots(ctx, c) {
		return 0
	}
	memory, _ := askMemory(ctx, c) // the survey reports an error, and what is unknown
	m, _ := memory.Get()
	return max(1, (free-m.used)/snapshotCopies)
}

// addDiskRoom leaves room for a snapshot that is as large as the server's memory, because nobody knows how well that compresses.
func (s *survey) addDiskRoom(look *driver.Look) {
	if s.files == (files{}) {
		return
	}
	size, free, known := diskOf(s.server)
	r := driver.Room{
		Name: "the disk of the append-only file", Size: size, Free: free, PerMessage: s.files.appended, Hint: "make room on that disk",
		Frees: true, // the server shrinks that file from time to time
	}
	if s.files.snapshots {
		grown := max(0, s.latest.used-s.first.used)
		r.Name, r.Free = "the disk of the server's snapshots", max(0, free-s.latest.used-(snapshotCopies-1)*grown)
		r.PerMessage, r.Frees, r.Lasting = r.PerMessage+snapshotCopies*s.load.PerMessage, s.load.Frees, s.load.Lasting
	}
	if !known {
		f := driver.Footprint{PerMessage: r.PerMessage, Lasting: s.load.Lasting || s.files.appended > 0}
		look.DoubtSpace("the load fills the disk of the server's machine", freeUntold, "run the bench on that machine, as the server's user", f)
		r = driver.Room{Name: "the server's disk"} // of which only a failure shows
	}
	if s.latest.saveFailed && !s.first.saveFailed {
		r.Overflowed = 1
	}
	look.Rooms = append(look.Rooms, r)
}
