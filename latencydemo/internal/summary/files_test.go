package summary

import (
	"regexp"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/runrecord"
)

func TestWritesToFilesThatStandOut(t *testing.T) {
	const wrote = "files       the server wrote "
	for name, tt := range map[string]struct {
		bytes *int64
		ack   string
		want  string
	}{
		"unknown":             {},
		"a few lines of log":  {bytes: new(int64(200e3))},
		"a debug log":         {bytes: new(int64(2e6)), want: wrote + "2 MB to files (0.4 MB/s), for 2.56 MB of payload"},
		"the stored messages": {bytes: new(int64(4e6)), ack: runrecord.AckStored},
		"a snapshot besides":  {new(int64(300e6)), runrecord.AckStored, wrote + "300 MB to files (60 MB/s), for 2.56 MB of payload"},
	} {
		r := referenceRecords(t)[0]
		r.Rates.WindowNs, r.Rates.RunBytes, r.Promise = 5e9, 2.56e6, &runrecord.Promise{Ack: tt.ack}
		r.Activity = &runrecord.Activity{Server: &runrecord.ProgramActivity{WrittenBytes: tt.bytes}}
		for _, verbose := range []bool{false, true} {
			if diff := cmp.Diff(tt.want, regexp.MustCompile(`(?m)^files .*`).FindString(printed(r, verbose))); diff != "" {
				t.Errorf("%s (-want +got):\n%s", name, diff)
			}
		}
	}
}
