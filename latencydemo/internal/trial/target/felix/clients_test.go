package felix

import (
	"errors"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"felix/client"
	"felix/internal/felix/wire"
	"felix/latencydemo/driver"
)

func TestLateCommitIsNoRefusal(t *testing.T) {
	const late, full = wire.PrefixUncommitted + ", and not fanned out within 2s", "overloaded: publish_queue_full"
	for _, tt := range []struct {
		err  error
		want driver.PublishError
	}{
		{fmt.Errorf("%w: %s", client.ErrUncommitted, late), driver.PublishError{Cause: "ack_wait_timeout"}},
		{&client.PublishError{Message: full}, driver.PublishError{Cause: full, Refused: true}},
	} {
		got, _ := errors.AsType[*driver.PublishError](publishError(tt.err))
		if diff := cmp.Diff(&tt.want, got, cmpopts.IgnoreFields(tt.want, "Err")); diff != "" {
			t.Errorf("%v (-want +got):\n%s", tt.err, diff)
		}
	}
}
