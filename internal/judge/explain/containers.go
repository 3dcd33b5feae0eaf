package explain

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/record/runrecord"
	sizes "felix/internal/small/quantity"
)

// addContainers adds what the containers of the server have, each value once. Their names differ in every trial.
func (f facts) addContainers(set runrecord.ServerSet) {
	values := map[string][]string{}
	for _, c := range set.Containers {
		values["image"] = append(values["image"], c.ImageWithDigest())
		if c.LimitCores > 0 {
			values["cpus"] = append(values["cpus"], fmt.Sprint(c.LimitCores))
		}
		if c.MemoryBytes > 0 {
			values["memory"] = append(values["memory"], sizes.FormatSize(c.MemoryBytes))
		}
		if c.HostNetwork {
			values["network"] = []string{"host"}
		}
	}
	for name, all := range values {
		slices.Sort(all)
		f.set(settingFact, "container."+name, strings.Join(slices.Compact(all), ", "))
	}
}
