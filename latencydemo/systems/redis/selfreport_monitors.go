package redis

import (
	"context"
	"strings"

	"felix/latencydemo/systems/redis/resp"
)

// mostListed is the number of clients beyond which listing them would itself hold the server up for milliseconds.
const mostListed = 1000

// monitorWatch counts the clients that have sent MONITOR. Only CLIENT LIST shows them, so it lists all clients once, and again when
// the statistics have a new call of MONITOR. In between, it asks only whether those that it knows are still there.
type monitorWatch struct {
	forbidden bool
	listed    bool
	calls     int64 // of MONITOR, at that time
	ids       []string
	cannotAsk bool // for single clients, as before Redis 6.2
}

func (w *monitorWatch) count(ctx context.Context, c *resp.Client, now info, totals commandTotals) (int, error) {
	connected, told := now.count("connected_clients")
	calls, few := totals["monitor"].Calls, told && connected <= mostListed
	all := few && (!w.listed || calls != w.calls || w.cannotAsk && len(w.ids) > 0)
	question := []string{"CLIENT", "LIST"}
	switch {
	case w.forbidden || !all && (len(w.ids) == 0 || w.cannotAsk):
		return 0, nil
	case !all:
		question = append(append(question, "ID"), w.ids...)
	}
	list := c.Do(ctx, question...)
	if err := list.Err; err != nil {
		w.forbidden, w.cannotAsk = all && isForbidden(err), w.cannotAsk || !all && isForbidden(err)
		return 0, unlessRefusal(err)
	}
	if w.ids = monitorsIn(list.Text); all {
		w.listed, w.calls = true, calls
	}
	return len(w.ids), nil
}

// monitorsIn returns the ids of the clients that have the flag O in a reply to CLIENT LIST.
func monitorsIn(list string) (ids []string) {
	for line := range strings.Lines(list) {
		if strings.Contains(clientField(line, "flags"), "O") {
			ids = append(ids, clientField(line, "id"))
		}
	}
	return ids
}

// clientField returns a value from a line of CLIENT LIST, or "".
func clientField(line, name string) string {
	_, rest, _ := strings.Cut(" "+line, " "+name+"=")
	value, _, _ := strings.Cut(rest, " ")
	return strings.TrimSpace(value)
}
