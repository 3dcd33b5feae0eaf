package builds

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/record/runrecord"
)

// ProtocolError holds the protocol of a latencydemo that this program cannot drive. It is 0 for one without any.
type ProtocolError int

func (e ProtocolError) Error() string {
	return fmt.Sprintf("its latencydemo has protocol %d, and this release drives only %d", int(e), build.Protocol)
}

// CheckProtocol returns a ProtocolError unless the latencydemo has build.Protocol.
func CheckProtocol(ctx context.Context, binary string) error {
	var told struct {
		Protocol int `json:"protocol"`
	}
	stdout, _, err := queryName(ctx, binary, "--json", "-")
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("ask %s for its version: %w", binary, err)
	}
	if json.Unmarshal([]byte(stdout), &told) != nil || told.Protocol == 0 {
		told.Protocol = unnumberedProtocol(ctx, binary)
	}
	if told.Protocol == build.Protocol || ctx.Err() != nil {
		return ctx.Err()
	}
	return ProtocolError(told.Protocol)
}

// unnumberedProtocol returns the protocol of a latencydemo that prints none, such as that of release 63a4e517. Lone messages were
// the last addition to protocol 1, so a latencydemo has all of it if it plans them by default.
func unnumberedProtocol(ctx context.Context, binary string) int {
	isSetting := func(variable string) bool { return strings.HasPrefix(variable, "FELIX_") } // a wrong one would fail the dry run
	stdout, _, err := Query(ctx, binary, slices.DeleteFunc(os.Environ(), isSetting), "--dry-run", "--json", "-")
	var plan runrecord.Plan
	if err == nil && json.Unmarshal([]byte(stdout), &plan) == nil && plan.Case.Lone {
		return 1
	}
	return 0
}

// CheckProtocol is the function of that name for a binary from s, with the way out. The arm name is "" outside a comparison.
func (s Source) CheckProtocol(ctx context.Context, arm, binary string) error {
	err := CheckProtocol(ctx, binary)
	switch {
	case err == nil || ctx.Err() != nil:
		return err
	case arm == "":
		return cli.Usagef("take all four commands from one release", "%s: %w", s, err)
	}
	return cli.Usagef("let a head of this release measure both brokers with --bench head, or use that build's own matrix", "%s: %w", arm, err)
}
