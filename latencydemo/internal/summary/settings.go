package summary

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
)

// PrintSettings adds Felix's settings from variables and from a file. Those from flags are in the key of the case.
func PrintSettings(p *display.Page, c *workload.Case, config runrecord.Config) {
	sections := []map[string]runrecord.Setting{config.Client, config.Transport}
	if c.Topology != workload.TopologyExternal { // a running broker has not got its settings from this command
		sections = append(sections, config.Broker)
	}
	var given []string
	for _, section := range sections {
		for key, s := range section {
			source, place, _ := strings.Cut(s.From, " ")
			isLogin := key == "auth_token" || key == "auth_tenant_id"
			if (source == "env" || source == "yaml") && !isLogin {
				given = append(given, fmt.Sprintf("%s=%s (%s)", key, valueText(s), place))
			}
		}
	}
	if len(given) > 0 {
		slices.Sort(given)
		p.Line("settings", "%s", strings.Join(slices.Compact(given), "  "))
	}
}

func valueText(s runrecord.Setting) string {
	if n, fromJSON := s.Value.(float64); fromJSON {
		return strconv.FormatFloat(n, 'f', -1, 64)
	}
	return fmt.Sprint(s.Value)
}
