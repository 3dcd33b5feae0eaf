//go:build unix && !linux

package subprocess

import "syscall"

// dieWithParent does nothing, because the parent-death signal is used only on Linux. If the parent is killed, the child
// process runs on until it finishes by itself.
func dieWithParent(*syscall.SysProcAttr) {}
