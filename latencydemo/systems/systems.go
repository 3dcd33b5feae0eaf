// Package systems registers the drivers of all third-party messaging systems. Each has a folder below. See docs/reference/drivers.md
// for how to add one.
package systems

import (
	_ "felix/latencydemo/systems/kafka" // each registers its drivers
	_ "felix/latencydemo/systems/mqtt"
	_ "felix/latencydemo/systems/nats"
	_ "felix/latencydemo/systems/rabbitmq"
	_ "felix/latencydemo/systems/redis"
)
