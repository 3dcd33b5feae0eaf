package builds

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"felix/internal/plan/workload"
)

// LearnSystems asks an existing latencydemo which drivers it has, and makes their systems known to this program. Call it
// before a grid is read, because a system's traits decide the defaults of its cases. It does nothing for a source that must
// be built, or for a latencydemo that does not tell.
func (s Source) LearnSystems() error {
	if s.File == "" {
		return nil
	}
	binary, err := filepath.Abs(s.File) // exec would look up a bare name in PATH
	if err != nil {
		return err
	}
	var told struct {
		Systems map[string]workload.Traits `json:"systems"`
	}
	stdout, _, err := queryName(context.Background(), binary, "--json", "-")
	if tells := err == nil && json.Unmarshal([]byte(stdout), &told) == nil; !tells {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(told.Systems)) {
		if _, err := workload.RegisterSystem(name, told.Systems[name]); err != nil {
			return fmt.Errorf("a driver of %s: %w", s.File, err)
		}
	}
	return nil
}
