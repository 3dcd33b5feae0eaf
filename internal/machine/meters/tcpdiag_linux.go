package meters

import (
	"math"
	"time"

	"golang.org/x/sys/unix"

	"felix/internal/machine/netstat"
)

// readState reports false unless the connection is established.
func readState(diag *netstat.Diag, r Route) (c tcpState, ok bool) {
	s, ok := diag.TCP(r.Local, r.Remote)
	if !ok {
		return c, false
	}
	c = stateOfInfo(&s.Info)
	c.unread, c.inFlight = int64(s.RecvQueue), max(0, int64(s.SendQueue)-c.notSent)
	c.recvBuffer, c.sendBuffer = int64(s.Memory[unix.SK_MEMINFO_RCVBUF]), int64(s.Memory[unix.SK_MEMINFO_SNDBUF])
	return c, true
}

func stateOfInfo(i *unix.TCPInfo) tcpState {
	const us, caRecovery, caLoss = time.Microsecond, 3, 4
	mss := int64(i.Snd_mss)
	segmentsInNetwork := int64(i.Unacked) - int64(i.Sacked) - int64(i.Lost) + int64(i.Retrans)
	s := tcpState{
		bytesSent: int64(i.Bytes_sent), bytesReceived: int64(i.Bytes_received), bytesResent: int64(i.Bytes_retrans),
		busy: time.Duration(i.Busy_time) * us, rwndLimited: time.Duration(i.Rwnd_limited) * us, sndbufLimited: time.Duration(i.Sndbuf_limited) * us,
		sent: i.Segs_out, received: i.Segs_in, dataSent: i.Data_segs_out, dataReceived: i.Data_segs_in,
		retransmitted: i.Total_retrans, needless: i.Dsack_dups, outOfOrder: i.Rcv_ooopack,
		mtu: int64(i.Pmtu), mss: mss, cwnd: int64(i.Snd_cwnd) * mss, cwndUsed: segmentsInNetwork * mss,
		peerWindow: int64(i.Snd_wnd), ownWindow: int64(i.Rcv_wnd), notSent: int64(i.Notsent_bytes),
		rttSmoothed: time.Duration(i.Rtt) * us, recovering: i.Ca_state == caRecovery || i.Ca_state == caLoss,
	}
	if i.Min_rtt != math.MaxUint32 { // which stands for no measurement yet
		s.rttMin = time.Duration(i.Min_rtt) * us
	}
	return s
}
