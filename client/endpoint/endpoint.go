// Package endpoint configures and observes the QUIC endpoints of packages client and broker: TLS, the
// listener, socket options and the statistics of connections. It knows nothing of messages.
//
// A broker needs [ServerTLS] and [Listen]; a client needs [ClientTLS]. All else is optional.
//
// The types are aliases. To list the fields of one, run for example
//
//	go doc felix/internal/felix/transport Config
package endpoint

import (
	"crypto/tls"
	"net"
	"time"

	"felix/internal/felix/transport"
)

// Config configures one endpoint: a listener with all its connections, or the connections of a client.
// It has the flow control windows, socket buffers, packet size, offloads and timeouts, and an optional
// [Monitor]. The zero value selects the defaults.
type Config = transport.Config

// Offload is the type of GSO, GRO and GSOMerge in [Config], which handle several packets per system call, and of
// RawSyscalls.
type Offload = transport.Offload

// The values of an Offload.
const (
	OffloadAuto = transport.OffloadAuto // use the setting that measured best
	OffloadOn   = transport.OffloadOn   // use the offload; warn if unsupported
	OffloadOff  = transport.OffloadOff  // never use the offload
)

// SharedSocket, as Config.Shared, lets several dialled connections share one UDP socket. The zero value is
// ready to use.
type SharedSocket = transport.SharedSocket

// Listener accepts QUIC connections on one UDP socket. Addr returns its address, and Close closes the socket.
type Listener = transport.Listener

// Listen returns a listener for broker.Broker.Serve. With port 0, as in "127.0.0.1:0", a free port is chosen.
//
// After a crash, a listener with the same address, host name and private key in tlsConf.Certificates[0] tells the old clients
// that their connections are gone.
func Listen(addr string, tlsConf *tls.Config, cfg Config) (*Listener, error) {
	return transport.Listen(addr, tlsConf, cfg)
}

// Conn is a QUIC connection that keeps statistics.
type Conn = transport.Conn

// Code tells the peer why a connection or stream was closed.
type Code = transport.ApplicationErrorCode

// The codes that broker and client send.
const (
	CodeDone       = transport.CodeDone       // finished without an error
	CodeProtocol   = transport.CodeProtocol   // the peer violated the protocol
	CodeAuth       = transport.CodeAuth       // the peer is not authenticated or has no permission
	CodeLimit      = transport.CodeLimit      // a limit was exceeded
	CodeShutdown   = transport.CodeShutdown   // this end is shutting down
	CodeNoProgress = transport.CodeNoProgress // full-size packets do not reach the peer
	CodeSilent     = transport.CodeSilent     // the peer has not answered in time, which may be the fault of the network
	CodeReplaced   = transport.CodeReplaced   // another connection has taken over
	CodeExpired    = transport.CodeExpired    // the token of the stream has expired
)

// Errors that tell apart the causes of client.ErrUnreachable. Test for them with errors.Is.
var (
	ErrNoAnswer = transport.ErrNoAnswer // the handshake did not complete in time
	ErrRefused  = transport.ErrRefused  // nothing listens at the address, or the server refuses connections
)

// IsNoProgress reports whether err means that a connection was closed because its full-size packets did
// not arrive. To use such a path, set PacketSize to 1200 and DisableMTUDiscovery in [Config].
func IsNoProgress(err error) bool { return transport.IsNoProgress(err) }

// ServerTLS returns a TLS 1.3 configuration for [Listen], given a PEM-encoded certificate chain and key.
func ServerTLS(certPEM, keyPEM []byte) (*tls.Config, error) {
	return transport.ServerTLS(certPEM, keyPEM)
}

// DevelopmentCertificate creates a PEM-encoded self-signed certificate and key for localhost, 127.0.0.1,
// ::1 and extraIPs. The certificate is valid from one hour before now until one year after now.
func DevelopmentCertificate(now time.Time, extraIPs ...net.IP) (certPEM, keyPEM []byte, err error) {
	return transport.DevelopmentCertificate(now, extraIPs...)
}

// ClientTLSOptions says which servers a client trusts. Its fields are:
//
//	ServerName string // the name that the certificate must contain; if empty, the host that is dialled
//	CAPEM      []byte // authorities, or the server's own certificate; if empty, the system's roots
//	PinSHA256  string // see PinSHA256; without CAPEM it replaces the check of chain and name
//
// Without ServerName, a trusted [DevelopmentCertificate] is good for any host.
type ClientTLSOptions = transport.ClientTLSOptions

// ClientTLS returns a TLS 1.3 configuration for client.Config. The server's certificate is always verified.
func ClientTLS(o ClientTLSOptions) (*tls.Config, error) { return transport.ClientTLS(o) }

// PinSHA256 returns the SHA-256 of the first certificate in certPEM, in hex, for [ClientTLSOptions].
func PinSHA256(certPEM []byte) (string, error) { return transport.PinSHA256(certPEM) }

// PinError reports that the server's certificate is not the pinned one. Got and Want are the two digests.
type PinError = transport.PinError
