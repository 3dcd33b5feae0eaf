//go:build systems

package main

// Building with -tags systems links in and registers the NATS, MQTT and Redis clients, so that --system can select them.
import _ "felix/latencydemo/systems"
