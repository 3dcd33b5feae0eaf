# Three JetStream nodes on this machine's network. The arguments are the command of one.
server=$*
node() { # NAME PORT CLUSTER_PORT
  $server -n "$1" -a 127.0.0.1 -p "$2" -js -sd "$LATENCYDEMO_DIR/$1" --cluster_name c --cluster "nats://127.0.0.1:$3" \
    --routes "nats://127.0.0.1:$LATENCYDEMO_PORT7,nats://127.0.0.1:$LATENCYDEMO_PORT8" &
}
node a "$LATENCYDEMO_PORT" "$LATENCYDEMO_PORT7"
node b "$LATENCYDEMO_PORT2" "$LATENCYDEMO_PORT8"
sleep 1 # two nodes elect a leader, but cannot hold three replicas
node c "$LATENCYDEMO_PORT3" "$LATENCYDEMO_PORT9"
wait
