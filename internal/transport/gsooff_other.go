//go:build !linux

package transport

import "syscall"

// unsegmented hides UDP segmentation offload from quic-go on Linux. Other systems have no such offload,
// so here the wrapper changes nothing.
type unsegmented struct{ syscall.RawConn }
