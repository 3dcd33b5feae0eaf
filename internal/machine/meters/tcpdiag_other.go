//go:build !linux

package meters

import "felix/internal/machine/netstat"

func readState(*netstat.Diag, Route) (c tcpState, ok bool) { return c, false }
