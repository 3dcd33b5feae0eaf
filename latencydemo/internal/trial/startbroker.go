package trial

import (
	"context"
	"fmt"
	"time"

	"felix/broker/service"
	"felix/internal/runrecord"
	"felix/internal/transport"
	"felix/internal/workload"
)

// tokenLifetime is how long the clients' authentication tokens are valid.
const tokenLifetime = 24 * time.Hour

// startBroker provides the Felix broker of a trial, in one of three ways:
//   - If the user named a broker that is already running, it starts nothing.
//   - In the topology "inprocess", it starts the broker in this process.
//   - Otherwise it starts the broker in a child process.
//
// It returns the broker, and the address and credentials with which clients reach it.
func (t *trial) startBroker(ctx context.Context) (brokerSide, *access, error) {
	if t.External != nil {
		return t.findExternalBroker(ctx)
	}
	doc, clientAccess, err := t.newBrokerCredentials()
	if err != nil {
		return nil, nil, err
	}
	if t.Case.Topology == workload.TopologyInprocess {
		const ownProcess = false
		local, err := openBroker(ctx, t.Plan, *doc, t.tag, t.proc.clock, ownProcess)
		if err != nil {
			return nil, nil, err
		}
		clientAccess.Addr = local.addr()
		return local, clientAccess, nil
	}
	brokerProcess, ready, err := t.startChild(ctx, processBroker, roleDoc{Broker: doc})
	if err != nil {
		return nil, nil, fmt.Errorf("broker: %w", err)
	}
	clientAccess.Addr = t.dialAddr(ready.Addr)
	return brokerProcess, clientAccess, nil
}

// newBrokerCredentials creates a certificate and tokens for this trial alone. It returns the broker's
// part and the clients' part, in which the broker's address is still missing.
func (t *trial) newBrokerCredentials() (*brokerDoc, *access, error) {
	certPEM, keyPEM, err := transport.DevelopmentCertificate(time.Now())
	if err != nil {
		return nil, nil, fmt.Errorf("make the broker's certificate: %w", err)
	}
	creds, err := service.NewDevCredentials(time.Now(), tokenLifetime, t.scopes()...)
	if err != nil {
		return nil, nil, fmt.Errorf("make the broker's keys: %w", err)
	}
	clientAccess := &access{
		CAPEM:  certPEM,
		Tenant: ownTenant,
		Token:  creds.Tokens[ownTenant],
		Scopes: t.scopes(),
	}
	if len(t.Case.Tenants) > 0 {
		clientAccess.Tokens = creds.Tokens
	}
	return &brokerDoc{CertPEM: certPEM, KeyPEM: keyPEM, JWKS: creds.JWKS}, clientAccess, nil
}

// findExternalBroker prepares the trial to use a broker that is already running. The broker's settings
// are known only if the user gave the address of its admin page.
func (t *trial) findExternalBroker(ctx context.Context) (brokerSide, *access, error) {
	given := t.External
	clientAccess := &access{
		Addr:       given.Addr,
		ServerName: given.ServerName,
		CAPEM:      given.CAPEM,
		PinSHA256:  given.PinSHA256,
		Tenant:     given.Tenant,
		Token:      given.Token,
		Scopes:     t.scopes(),
	}
	external := &externalBroker{admin: given.Admin, scopes: clientAccess.Scopes}
	page, err := external.fetch(ctx)
	if err != nil {
		return nil, nil, adminError(err)
	}
	if page != nil {
		t.adoptExternalSettings(page)
	}
	return external, clientAccess, nil
}

// adoptExternalSettings records the settings on a broker's admin page, and derives from them whether
// the broker may drop messages. It warns if the user might not expect such drops.
func (t *trial) adoptExternalSettings(page *service.Document) {
	t.externalConfig = page.Config
	drops := dropSettingsOnPage(page.Config["broker"])
	t.Lossless = losslessOf(drops, t.Client.ClientSubQueuePolicy)

	dropsUnacked := drops.unackedWait != nil && !*drops.unackedWait
	if t.Lossless == runrecord.LosslessAlmost && dropsUnacked {
		t.warn("%s", service.NotLossless)
	}
	if t.Case.Policy == workload.PolicyLossless && !t.promisesLossless() {
		t.warn("the broker drops messages when a queue is full, " +
			"so counted drops do not make this run invalid. " +
			"To prevent drops, start it with brokerd --set subscriber_queue_policy=block " +
			"--set subscriber_lane_queue_policy=block --set pub_ingress_wait=true")
	}
}
