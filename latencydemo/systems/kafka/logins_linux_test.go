package kafka

import (
	"fmt"
	"testing"

	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/driver/drivertest"
	"felix/latencydemo/systems/internal/systemtest"
)

func TestLoginThatIsRefusedTwiceEndsTheRun(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	needServer(t)
	const listeners = `
listeners=OPEN://127.0.0.1:%d,INTERNAL://127.0.0.1:%d,CONTROLLER://127.0.0.1:%d,LOGIN://%s
advertised.listeners=OPEN://127.0.0.1:%[1]d,INTERNAL://127.0.0.1:%[2]d,LOGIN://%[5]s
listener.security.protocol.map=OPEN:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,LOGIN:SASL_PLAINTEXT
listener.name.login.sasl.enabled.mechanisms=PLAIN
listener.name.login.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="of-alice";
`
	addr := fmt.Sprintf("127.0.0.1:%d", drivertest.FreePort(t))
	proxy := systemtest.StartLoginProxy(t, addr, "alice:of-alice")
	adminOf(t, drivertest.StartServer(t, func(at driver.Listen) driver.Command {
		c := system{}.Serve(new(driver.Trial), at)
		c.Files["server.properties"] += fmt.Sprintf(listeners, at.Port, at.SparePorts[1], at.SparePorts[0], addr, proxy.Addr())
		return c
	}))
	c := caseWith(t, "")
	c.Publishers, c.PubConns, c.Fanout, c.SubConns = 10, 10, 10, 10
	proxy.SparesTheAccount(t, c)
}
