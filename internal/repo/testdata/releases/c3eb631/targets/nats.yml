broker: ['tls://127.0.0.1:1', 'tls://127.0.0.1:2']
sub_broker: tls://127.0.0.1:3
broker_pprof: http://127.0.0.1:4
system: jetstream
system_set: {replicas: 3}
stream: orders
creds: user.creds
tls_ca: ca.pem
tls_cert: client.pem
tls_key: client.key
server_name: nats.example.com
