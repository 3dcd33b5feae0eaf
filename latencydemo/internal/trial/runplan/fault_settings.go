package runplan

import (
	"felix/internal/felix/settings"
	"felix/internal/plan/workload"
)

// faultLayers shortens the timers of Felix's clients in a case with a fault. A subscriber learns of a restart by its next ping, and
// of a frozen broker by the idle timeout, for which a peer accepts no less.
func faultLayers(c *workload.Case) []settings.Layer {
	if !workload.Has(c, workload.PlannedOutage) {
		return nil
	}
	return []settings.Layer{namedLayer("fault", map[string]string{"keep_alive_ms": "500", "idle_timeout_ms": "5000"})}
}
