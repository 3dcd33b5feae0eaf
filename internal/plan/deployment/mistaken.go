package deployment

import (
	"regexp"

	"felix/internal/cli"
	"felix/internal/plan/deployment/foreign"
)

func hasLine(start string) *regexp.Regexp { return regexp.MustCompile(`(?:^|[\r\n])(?:` + start + `)`) }

func serveHint(system, command string) string {
	return "name the running server with --broker URL, or start it with --system " + system + " --serve '" + command + "'"
}

// onlyOfTarget matches what none of mistakenFiles has. The properties of a client need not name a server.
var onlyOfTarget = hasLine(`(brokers?|url|serve|system|driverClass) *:|bootstrap\.servers|metadata\.broker\.list|` +
	`(security\.protocol|acks|linger\.ms|batch\.size)[ =:]`)

// mistakenFiles are well-known files that say something about a server, but are no targets. The first that matches counts.
var mistakenFiles = []struct {
	sign       *regexp.Regexp
	kind, hint string
}{
	{hasLine(`["']?services["']? *:`), "a file of Docker Compose", serveHint("NAME", "docker compose up")},
	{hasLine(`FROM +\S`), "a Dockerfile", serveHint("NAME", "docker run --rm -p 127.0.0.1:{port}:PORT IMAGE")},
	{hasLine(`apiVersion *:`), "a file of Kubernetes", "name the address of the service with --broker URL"},
	{hasLine(`\[Service\]`), "a unit of systemd", serveHint("NAME", "COMMAND")},
	{
		hasLine(`(process\.roles|broker\.id|log\.dirs|advertised\.listeners) *=`), "the configuration of a Kafka broker",
		"give the properties of a client, or --broker kafka://HOST:PORT",
	},
	{
		hasLine(`spring *:|spring\.(kafka|rabbitmq)\.`), "a configuration of Spring",
		"use --broker URL, or write Kafka's own keys into a file, as bootstrap.servers=HOST:PORT",
	},
	{
		hasLine(`(jetstream|cluster|authorization|accounts|leafnodes)[ :=]*\{|(listen|http_port) *:|port[ :=]+4222`),
		"the configuration of nats-server", serveHint("nats", "nats-server -c FILE -p {port}"),
	},
	{hasLine(`(listener|allow_anonymous|persistence) +\w`), "the configuration of Mosquitto", serveHint("mqtt", "COMMAND")},
	{
		hasLine(`(appendonly|maxmemory|requirepass|protected-mode) +["\w]|port 6379`), "the configuration of Redis",
		serveHint("redis", "redis-server FILE --port {port}"),
	},
	{
		hasLine(`listeners\.(tcp|ssl)|loopback_users|vm_memory_high_watermark|default_user *=`), "the configuration of RabbitMQ",
		serveHint("rabbitmq", "COMMAND"),
	},
	{hasLine(`(partitionsPerTopic|producerRate) *:`), "a workload of the OpenMessaging Benchmark", "give it to --workload"},
	{hasLine(`-----BEGIN NATS USER JWT`), "the credentials of a NATS user", "give it to --creds, and the server to --broker"},
	{hasLine(`-----BEGIN `), "a certificate or a key", "give it to --tls-ca, --tls-cert or --tls-key, and the server to --broker"},
	{hasLine(`Kafka(Client|Server)\s*\{`), "a file of JAAS", "give the properties of the client, with the login in sasl.jaas.config"},
	{hasLine(`(export )?[A-Z]+_[A-Z_]+=`), "a file of environment variables", "use --broker URL, and --token-env NAME for the password"},
}

// checkNotMistaken refuses one of mistakenFiles. Some would pass for Kafka's properties, as Compose does with its key retries.
func checkNotMistaken(name string) error {
	text := foreign.RegularText(name)
	if onlyOfTarget.Match(text) {
		return nil
	}
	for _, m := range mistakenFiles {
		if m.sign.Match(text) {
			return cli.Usagef(m.hint, "%s: this looks like %s, which --target does not read", name, m.kind)
		}
	}
	return nil
}
