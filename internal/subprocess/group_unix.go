//go:build unix

package subprocess

import (
	"os"
	"syscall"
)

// OwnGroup returns attributes that start a child in its own process group, so that KillGroup can kill the child
// together with its descendants. The terminal's Ctrl-C and Ctrl-Z do not reach the group. After Ctrl-Z, a running
// benchmark therefore finishes undisturbed, and the next one starts only when this process is resumed.
//
// On Linux, the kernel also kills the child when the thread that started it exits. The caller must therefore start the
// child and wait for it under runtime.LockOSThread.
func OwnGroup() *syscall.SysProcAttr {
	attr := &syscall.SysProcAttr{Setpgid: true}
	dieWithParent(attr)
	return attr
}

// EndGroup sends SIGTERM to the process group of p, which must have been started with OwnGroup.
func EndGroup(p *os.Process) { _ = syscall.Kill(-p.Pid, syscall.SIGTERM) } // fails only if all have ended

// KillGroup sends SIGKILL to the process group of p, which must have been started with OwnGroup.
func KillGroup(p *os.Process) { _ = syscall.Kill(-p.Pid, syscall.SIGKILL) } // fails only if all have ended

// SignalName returns the name of the signal that terminated the process, such as "SIGKILL", or "" if the process was
// not terminated by a signal.
func SignalName(state *os.ProcessState) string {
	ws, ok := state.Sys().(syscall.WaitStatus)
	if !ok || !ws.Signaled() {
		return ""
	}
	if name, ok := signalNames[ws.Signal()]; ok {
		return name
	}
	return ws.Signal().String()
}

// signalNames holds the conventional names, because Signal.String returns a description such as "killed".
var signalNames = map[syscall.Signal]string{
	syscall.SIGABRT: "SIGABRT", syscall.SIGBUS: "SIGBUS", syscall.SIGFPE: "SIGFPE", syscall.SIGHUP: "SIGHUP",
	syscall.SIGILL: "SIGILL", syscall.SIGINT: "SIGINT", syscall.SIGKILL: "SIGKILL", syscall.SIGPIPE: "SIGPIPE",
	syscall.SIGQUIT: "SIGQUIT", syscall.SIGSEGV: "SIGSEGV", syscall.SIGTERM: "SIGTERM", syscall.SIGTRAP: "SIGTRAP",
	syscall.SIGXCPU: "SIGXCPU", syscall.SIGXFSZ: "SIGXFSZ",
}
