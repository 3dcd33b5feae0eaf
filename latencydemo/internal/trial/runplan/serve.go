package runplan

import (
	"cmp"
	"maps"
	"time"

	"felix/internal/machine/serverset"
	"felix/internal/plan/deployment"
	"felix/internal/plan/workload"
	"felix/internal/small/secret"
)

// Serve is a user-supplied command that starts the server, for example "./server --port {port}". The zero value selects the
// system's built-in command.
type Serve struct {
	// Command may contain {host}, {port}, {port2} to {port9}, {pprof}, {dir}, {cert} and {key}. Without {cert} or OwnCert,
	// there is no TLS.
	Command string `json:"command"`
	Dir     string `json:"dir"` // working directory; "" = the current directory
	// OwnCert says that the flags of TLS were given, so the server has a certificate even without {cert}. New sets it.
	OwnCert bool `json:"own_cert,omitempty"`
	// ReadyTimeout is how long any server but Felix may take to accept clients. If 0, a server that the trial starts has 12 s,
	// and one that runs already must be ready.
	ReadyTimeout time.Duration `json:"ready_timeout,omitempty"`
	// Setup is the command of the case's setup, of which a role's copy of the case has only the digest. New sets it.
	Setup string `json:"setup,omitempty"`
	// SetupTimeout is how long the setup of the case may take after that. New sets it.
	SetupTimeout time.Duration `json:"setup_timeout,omitempty"`
	// Stream names the first stream, which the server may have already. If "", the trial chooses the names.
	Stream string `json:"stream,omitempty"`
}

// StartTime returns the time that the server and its setup may take together, beyond that of any role.
func (serve Serve) StartTime() time.Duration { return serve.ReadyTimeout + serve.SetupTimeout }

// allowForSetup gives a setup its command, its time, and the name of the stream that it may create. ReadyTimeout
// must still be the user's.
func (serve *Serve) allowForSetup(setup workload.Setup) {
	if setup != "" {
		serve.Setup = secret.Reveal(string(setup))
		serve.SetupTimeout = cmp.Or(serve.ReadyTimeout, workload.DefaultSetupTime)
		serve.Stream = cmp.Or(serve.Stream, OwnStream)
	}
}

// Held is a server that one latencydemo has started for the trials of others.
type Held struct {
	Addr  string `json:"addr"`
	CAPEM []byte `json:"ca_pem"` // what its clients trust
	Dir   string `json:"dir"`    // see driver.Server.Dir

	Started serverset.Started `json:"started,omitzero"`
	Profile Profiled          `json:"profile"`
	Lines   string            `json:"lines,omitempty"` // the socket that tells what it has printed; "" for none
}

// WithoutTLS reports whether the user's command gives the server no certificate.
func (serve Serve) WithoutTLS() bool {
	return serve.Command != "" && !serve.OwnCert && !serve.TakesCert()
}

// TakesCert reports whether the user's command gives the server the certificate that the trial makes.
func (serve Serve) TakesCert() bool { return deployment.Mentions(serve.Command, "cert") }

// TLSSettingName is the key of --system-set that turns TLS on or off.
const TLSSettingName = "tls"

// WithTLSOff returns the given settings plus tls=off. It copies the map, which other plans may share.
func WithTLSOff(given map[string]string) map[string]string {
	set := map[string]string{}
	maps.Copy(set, given)
	set[TLSSettingName] = "off"
	return set
}
