package runplan

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/felix/settings"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/presets"
)

// loadSettings resolves every setting of the broker, the clients and their transport. The sources
// are, from lowest to highest priority: the defaults, the benchmark case, the user's YAML file, the
// environment, flags, and the trial itself.
func (p *Plan) loadSettings() error {
	profile, err := presets.LookupProfile(p.Case.Profile)
	if err != nil {
		return cli.Usagef("choose a profile from presets/profiles.yml", "--profile: %w", err)
	}
	layers := settings.Layers{
		Presets:  p.caseLayers(&profile),
		YAML:     p.YAML,
		YAMLName: p.YAMLName,
		Environ:  p.Environ,
		Overrides: slices.Concat(
			flagOverrides("broker", p.Case.BrokerSet),
			flagOverrides("client", p.Case.ClientSet),
			flagOverrides("transport", p.Case.TransportSet),
		),
	}

	// Load the user's settings alone first, to see whether they touch a reserved key.
	loaded, err := settings.LoadAll(layers, &p.Broker, &p.Client, &p.Transport)
	if err != nil {
		return settingsUsage(err)
	}
	if err := p.checkReserved(loaded); err != nil {
		return err
	}
	p.setConnStats(loaded)

	// Load again, now with the trial's own values for the reserved keys.
	layers.Overrides = append(layers.Overrides, p.ownSettings()...)
	if p.Settings, err = settings.LoadAll(layers, &p.Broker, &p.Client, &p.Transport); err != nil {
		return settingsUsage(err)
	}
	return nil
}

// flagOverrides converts the values of the flag --SECTION-set, such as --broker-set.
func flagOverrides(section string, values map[string]string) []settings.Set {
	from := "flag --" + section + "-set"
	var sets []settings.Set
	for key, value := range values {
		sets = append(sets, settings.Set{Section: section, Key: key, Value: value, From: from})
	}
	return sets
}

// caseLayers returns the settings implied by the case's loss policy and its profile, which is a
// named set of settings. The profile overrides the policy because it is the more deliberate choice:
// for example, the high_memory profile keeps its large queues under the lossless policy.
func (p *Plan) caseLayers(profile *presets.Profile) []settings.Layer {
	c := &p.Case
	var layers []settings.Layer
	if c.Policy == workload.PolicyLossless {
		layers = append(layers, namedLayer("policy lossless", losslessPolicySettings))
	}
	layers = append(layers, p.limitLayers()...)
	layers = append(layers, faultLayers(c)...)
	return append(layers, namedLayer("profile "+c.Profile, profile.Broker, profile.Client, profile.Transport))
}

// losslessPolicySettings makes every queue block. The queues are small, so that the path cannot
// buffer a whole trial.
var losslessPolicySettings = map[string]string{
	"client_sub_queue_policy":      "block",
	"pub_ingress_wait":             "true",
	"subscriber_queue_policy":      "block",
	"subscriber_lane_queue_policy": "block",
	"subscriber_queue_max_bytes":   "8MiB",
	"subscriber_egress_max_bytes":  "16MiB",
}

// namedLayer merges key-value maps into one layer. Package settings expects a layer as YAML text.
func namedLayer(name string, sections ...map[string]string) settings.Layer {
	var yaml strings.Builder
	for _, values := range sections {
		for k, v := range values {
			fmt.Fprintf(&yaml, "%s: %s\n", k, v)
		}
	}
	return settings.Layer{Name: name, YAML: []byte(yaml.String())}
}

// reservedSettings maps each setting that a trial controls itself to the flag that the user should
// use instead, or to "" if there is no such flag.
var reservedSettings = map[string]string{
	"publish_conn_pool":         "--pub-conns",
	"publish_streams_per_conn":  "--pub-streams-per-conn",
	"publish_sharding":          "--sharding",
	"event_conn_pool":           "--sub-conns",
	"streams":                   "--streams",
	"auth_tenant_id":            "--tenant",
	"auth_token":                "--token",
	"conn_stats_ms":             "--conn-stats",
	"diagnose":                  "--diagnose",
	"quic_bind":                 "",
	"metrics_bind":              "",
	"caches":                    "",
	"shutdown_drain_timeout_ms": "",
	"tls_cert":                  "",
	"tls_key":                   "",
	"auth_jwks":                 "",
}

// checkReserved returns an error if the user has set one of the reserved settings, because the trial would ignore the value.
func (p *Plan) checkReserved(loaded *settings.Resolved) error {
	for key, flag := range reservedSettings {
		from := loaded.Origins[key].From
		// For an external broker, credentials from the environment are allowed: p.External already holds them.
		externalAuth := p.External != nil && strings.HasPrefix(from, "env FELIX_AUTH_")
		if from == "default" || externalAuth || from == fromConnStatsEnv {
			continue
		}
		if flag == "" {
			return cli.Usagef("leave it out", "setting %s (%s) cannot be changed for a trial", key, from)
		}
		return cli.Usagef("use "+flag+", or leave it out", "setting %s (%s): latencydemo sets it with %s", key, from, flag)
	}
	return nil
}

// ownSettings returns the values that the trial assigns to reserved settings.
func (p *Plan) ownSettings() []settings.Set {
	c := &p.Case
	var streams []string
	if c.System == workload.SystemFelix { // the topics of another system follow its own rules
		for _, s := range p.Scopes() {
			streams = append(streams, s.String())
		}
		if c.HasCrowd() {
			idle, churn := CrowdScopes(p.Scopes()[0])
			streams = append(streams, idle.String(), churn.String())
		}
	}
	eventConns := max(1, p.Case.SubConns)
	if p.Case.System != workload.SystemFelix { // the limit of Felix's client does not bind another
		eventConns = min(eventConns, workload.MaxClients)
	}
	connStatsMs := max(0, p.Sizes.ConnStats.Milliseconds()) // 0 = sample only at the end
	drainMs := brokerDrainTimeout.Milliseconds()
	sets := []settings.Set{
		{Section: "broker", From: "trial", Key: "quic_bind", Value: p.listenAddr()},
		{Section: "broker", From: "trial", Key: "metrics_bind", Value: "127.0.0.1:0"},
		{Section: "broker", From: "trial", Key: "streams", Value: strings.Join(streams, ",")},
		{Section: "broker", From: "trial", Key: "shutdown_drain_timeout_ms", Value: strconv.FormatInt(drainMs, 10)},
		{Section: "broker", From: "trial", Key: "conn_stats_ms", Value: strconv.FormatInt(connStatsMs, 10)},
		{Section: "client", From: "case", Key: "publish_conn_pool", Value: strconv.Itoa(c.PubConns)},
		{Section: "client", From: "case", Key: "publish_streams_per_conn", Value: strconv.Itoa(c.PubStreamsPerConn)},
		{Section: "client", From: "case", Key: "publish_sharding", Value: c.Sharding.String()},
		{Section: "client", From: "case", Key: "event_conn_pool", Value: strconv.Itoa(eventConns)},
	}
	if p.Diagnose {
		sets = append(sets, settings.Set{Section: "transport", From: "flag --diagnose", Key: "diagnose", Value: "true"})
	}
	return sets
}

// settingsUsage wraps an error from package settings in a *cli.UsageError with advice for the user.
func settingsUsage(err error) error {
	if e, ok := errors.AsType[*settings.Error](err); ok {
		return &cli.UsageError{Err: err, Hint: e.Hint}
	}
	return &cli.UsageError{Err: err, Hint: "latencydemo --dry-run lists every key with its FELIX_* variable"}
}

// brokerDrainTimeout limits how long the broker may flush its queues at shutdown. The queues are empty
// by then, unless messages are stuck.
const brokerDrainTimeout = 2 * time.Second

// BrokerTransport returns the transport settings of the listening end. They differ from those of
// the clients only by --send-window, which sets the receive windows of that end.
func (p *Plan) BrokerTransport() settings.Transport {
	const streamWindowsPerConn = 4 // the ratio of the default settings
	s := p.Transport
	if p.Sizes.SendWindow > 0 && p.External == nil {
		s.ConnRecvWindow = p.Sizes.SendWindow
		s.StreamRecvWindow = max(1, p.Sizes.SendWindow/streamWindowsPerConn)
	}
	return s
}

// Promise returns the guarantees of the system. For a probe or a simulation, they are the zero value.
func (p *Plan) Promise() runrecord.Promise { return optional.OrZero(p.Description.Promise) }

// PromisesOrder reports whether a reordered message is a fault.
func (p *Plan) PromisesOrder() bool {
	order := p.Promise().Order
	return p.Case.OrderPromised() && order != runrecord.OrderNone && (order != runrecord.OrderPerKey || p.Case.Keys > 0)
}

// SkippedWillArrive reports whether a message that a later one has overtaken must be taken to be on its way, and not lost.
func (p *Plan) SkippedWillArrive() bool {
	thirdPartyDisorder := p.Case.Interleaved() || p.Promise().Order != runrecord.OrderPerPublisher
	return p.Lossless == runrecord.LosslessYes || thirdPartyDisorder && p.Lossless == runrecord.LosslessAlmost
}

// PromisesLossless reports whether any lost message is a fault.
func (p *Plan) PromisesLossless() bool {
	if p.Case.Policy != workload.PolicyLossless {
		return false
	}
	// A server that the user configured may be known to drop messages despite the lossless policy.
	// Such a server only has to count its drops.
	if p.UsersServer && (p.Lossless == runrecord.LosslessNo || p.Description.MaxBacklog.Notices) {
		return false
	}
	return true
}
