url: nats://127.0.0.1:1
nkey: user.nk
