system: nats
build: nats-server --version
serve: nats-server --addr 127.0.0.1 --port {port} --user bench --pass "$PASSWORD"
serve_dir: /
ready_timeout: 1m
user: bench
token_env: PASSWORD
