package deployment

import (
	"strings"
	"testing"
)

func TestMistakenFiles(t *testing.T) {
	for _, tt := range []struct{ file, want string }{
		{"services:\n  nats:\n    image: nats", "--serve 'docker compose up'"},
		{"\ufeffversion: '3'\r\nservices:\r\n  k:\r\n    healthcheck:\r\n      retries: 5\r\n", "--serve 'docker compose up'"},
		{"FROM nats:2\nENV PASS=s3cret", "docker run"},
		{"apiVersion: v1\ndata:\n  client: |\n    bootstrap.servers=h:1", "Kubernetes"},
		{"[Unit]\n[Service]\nExecStart=x", "systemd"},
		{"process.roles=broker\nmessage.max.bytes=1000000", "Kafka broker"},
		{"spring:\n  kafka:\n    producer:\n      acks: all", "Spring"},
		{"spring.kafka.bootstrap-servers=h:1", "Spring"},
		{"server_name: n1\nauthorization {\n  token: s3cret\n}", "nats-server -c"},
		{"listener 1883\nuser mosquitto", "--system mqtt --serve"},
		{"bind 127.0.0.1\nrequirepass s3cret", "redis-server FILE"},
		{"listeners.tcp.default = 5672", "--system rabbitmq --serve"},
		{"name: w\ntopics: 1\npartitionsPerTopic: 16", "--workload"},
		{"-----BEGIN NATS USER JWT-----\ns3cret", "--creds"},
		{"-----BEGIN PRIVATE KEY-----\ns3cret", "--tls-key"},
		{"KafkaClient {\n  password=\"s3cret\";\n};", "sasl.jaas.config"},
		{"export KAFKA_PASSWORD=s3cret", "--token-env"},
		{"http:\n  retries: 3", `unknown key "http"`},
		{"broker: nats://h\nservices: 1", `unknown key "services"`},
		{"security.protocol=PLAINTEXT\nssl.truststore.certificates=\\\n-----BEGIN CERTIFICATE-----", "--system kafka JAVA"},
		{"APP_ENV=test\nlinger.ms=7", "linger.ms=7"},
		{"log.dirs=/var/log\nbootstrap.servers=h:1", "--broker h:1"},
	} {
		if got := described(t, tt.file, ""); !strings.Contains(got, tt.want) || strings.Contains(got, "\n") {
			t.Errorf("%q: got %s\nwant one line with %s", tt.file, got, tt.want)
		}
	}
}
