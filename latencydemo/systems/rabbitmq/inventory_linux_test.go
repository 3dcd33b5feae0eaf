package rabbitmq

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"felix/latencydemo/driver"
	"felix/latencydemo/driver/drivertest"
)

// testLeavesNothing asks the Erlang VM, because AMQP cannot list anything, and rabbitmqctl takes a second for each answer.
func testLeavesNothing(t *testing.T, s *driver.Server) {
	c, err := dial(t.Context(), s, nil)
	must(t, err)
	ch, err := c.Channel()
	must(t, err)
	_, err = ch.QueueDeclare("invoices", true, false, false, false, nil)
	must(t, err)
	must(t, c.close(t.Context()))

	cookie, err := os.ReadFile(filepath.Join(s.Dir, ".erlang.cookie"))
	must(t, err)
	environ, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", s.Pid))
	must(t, err)
	port := regexp.MustCompile(`RABBITMQ_DIST_PORT=(\d+)`).FindSubmatch(environ)[1]
	drivertest.LeavesNothing(t, "rabbitmq", drivertest.Inventory{Addr: s.Addr, Existing: "invoices", List: func(t *testing.T) []string {
		cmd := exec.CommandContext(t.Context(), "erl_call", "-address", "127.0.0.1:"+string(port), "-c", string(cookie), "-r", "-e")
		cmd.Stdin = strings.NewReader(
			"[{Kind, binary_to_list(Name)} || {resource, _, Kind, Name} <- rabbit_amqqueue:list_names() ++ rabbit_exchange:list_names()].\n")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return regexp.MustCompile(`\{(queue|exchange), [^}]*\}`).FindAllString(string(out), -1)
	}})
}
