# Three JetStream nodes. Clients reach the first.
x-node: &node
  image: nats-server:test
  entrypoint: nats-server -js -sd /data --cluster_name c --cluster nats://0.0.0.0:6222 --routes nats://a:6222,nats://b:6222 --no_advertise
services:
  a: {<<: *node, command: -n a, ports: ["127.0.0.1:${LATENCYDEMO_PORT}:4222"], volumes: ["${LATENCYDEMO_DIR}/a:/data"]}
  b: {<<: *node, command: -n b, volumes: ["store:/data"]}
  c: {<<: *node, command: -n c}
volumes:
  store:
