package redis

import (
	"context"
	"slices"
	"strings"
	"time"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/redis/resp"
)

// mostSlowEntries bounds the cost of one answer, however long the log is. The server cuts an entry to about 4 KiB.
const mostSlowEntries = 32

// slowLog follows the log of slow commands. It finds new entries by their ids, which rise even if somebody empties the log, and so
// needs neither the server's clock nor ours.
type slowLog struct {
	forbidden bool // each further attempt would add to the server's log of denials
	begun     bool
	nextID    int64
}

// slowEntry is an entry of the log.
type slowEntry struct {
	id     int64
	length time.Duration
	// words has the command and its first argument, which may be a subcommand. It may also be a key, and so must not leave this file.
	words  [2]string
	client string // its address
	bytes  int
}

// askNewest returns one command, or none if the user may not ask.
func (l *slowLog) askNewest() [][]string {
	if l.forbidden {
		return nil
	}
	return [][]string{{"SLOWLOG", "GET", "1"}}
}

// added returns the entries since its last call, up to the one in the replies to askNewest.
func (l *slowLog) added(ctx context.Context, c *resp.Client, newest []resp.Reply) ([]slowEntry, error) {
	if len(newest) == 0 || newest[0].Err != nil {
		l.forbidden, l.begun = len(newest) == 0 || isForbidden(newest[0].Err), false
		return nil, nil
	}
	entries := parseSlowLog(newest[0])
	from, to := l.nextID, l.nextID
	if len(entries) > 0 {
		to = entries[0].id + 1
	}
	if !l.begun {
		from = to
	}
	if to-from > 1 {
		const meanwhile = 4 // entries that may come before the server gets this question
		more := c.Do(ctx, "SLOWLOG", "GET", decimal(min(to-from, mostSlowEntries-meanwhile)+meanwhile))
		if err := unlessRefusal(more.Err); err != nil {
			return nil, err
		}
		older := slices.DeleteFunc(parseSlowLog(more), func(e slowEntry) bool { return e.id >= entries[0].id })
		entries = append(entries[:1], older...)
	}
	l.begun, l.nextID = true, to
	return slices.DeleteFunc(entries, func(e slowEntry) bool { return e.id < from }), nil
}

// parseSlowLog reads the reply to SLOWLOG GET, and skips what is no entry. An entry has its id, its time in whole seconds, its length,
// the command and, since Redis 4, the address and the name of the client.
func parseSlowLog(reply resp.Reply) (entries []slowEntry) {
	const idAt, lengthAt, commandAt, clientAt = 0, 2, 3, 4
	const most = 1 << 53 // so that no sum or product overflows
	for _, fields := range reply.Items {
		id, noID := fields.At(idAt).Int()
		length, noLength := fields.At(lengthAt).Int()
		if len(fields.Items) <= commandAt || noID != nil || noLength != nil || min(id, length) < 0 || max(id, length) >= most {
			continue
		}
		e := slowEntry{id: id, length: microseconds(length), client: fields.At(clientAt).Text}
		for i, word := range fields.At(commandAt).Items {
			if e.bytes += len(word.Text); i < len(e.words) {
				e.words[i] = strings.ToLower(word.Text)
			}
		}
		entries = append(entries, e)
	}
	return entries
}

// holdupsOf takes entries with the newest first, and returns those of other clients. It takes a name only if the statistics have it
// too. So it passes on no key, and not the secret name of a renamed command.
func holdupsOf(entries []slowEntry, known commandTotals, own []string) (holdups []driver.Holdup) {
	var script slowEntry // its length is what the entries of its commands have left
	for _, e := range entries {
		if e.mayBePartOf(script) {
			script.length -= e.length
			continue
		}
		if script = (slowEntry{}); slices.Contains(scriptCommands, e.words[0]) {
			script = e
		}
		name := e.words[0] + "|" + e.words[1]
		if _, isSubcommand := known[name]; !isSubcommand {
			name = e.words[0]
		}
		if _, isKnown := known[name]; isKnown && isOfOthers(name, own) {
			holdups = append(holdups, driver.Holdup{Kind: driver.HoldupCommand, Length: e.length, Command: asTyped(name)})
		}
	}
	return holdups
}

// mayBePartOf reports whether the script that follows e in the log can have run it. Valkey gives such a command the address of the
// script's client, and Redis a placeholder.
func (e slowEntry) mayBePartOf(script slowEntry) bool {
	return e.length < script.length && (e.client == script.client || e.client == "?:0") && !slices.Contains(scriptCommands, e.words[0])
}
