package subprocess

import "syscall"

// dieWithParent makes the kernel kill the child process when the thread that started it exits.
//
// For example, a benchmark process must end when the matrix command that started it is killed. Otherwise it would still
// be running when a resumed matrix starts the next measurement. The benchmark's own children exit too, because their
// stdin closes.
func dieWithParent(attr *syscall.SysProcAttr) { attr.Pdeathsig = syscall.SIGKILL }
