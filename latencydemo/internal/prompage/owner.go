package prompage

import (
	"bytes"
	"slices"
)

// The standard figures on a page are those of the process that serves it. That may be an exporter beside the server, and one that
// subscribes to the load is as busy as a server. So the other names on the page decide whose they are.

// javaBrokers has how the names begin under which brokers in Java tell of their own work.
var javaBrokers = []string{"kafka_server_", "artemis_", "activemq_", "org_apache_activemq_", "com_hivemq_", "pulsar_broker_"}

// isServersOwn reports whether a page that Parse has accepted shows itself to be the server's. It fails if the page shows the
// opposite. See driver.Facts.Native for native.
func isServersOwn(content []byte, native bool) (bool, error) {
	has := func(prefixes ...string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool {
			return bytes.HasPrefix(content, []byte(prefix)) || bytes.Contains(content, []byte("\n"+prefix))
		})
	}
	switch {
	case has("python_info", "python_gc_"):
		return false, uselessError("it seems to be an exporter in Python")
	case native && has("go_", "jvm_", "nodejs_", "dotnet_", "erlang_vm_"):
		return false, uselessError("by its language, it seems to be an exporter")
	}
	return has("jvm_") && has(javaBrokers...), nil
}
