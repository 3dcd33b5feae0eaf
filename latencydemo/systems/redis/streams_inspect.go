package redis

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/disk"
	"felix/latencydemo/systems/internal/socket"
	"felix/latencydemo/systems/redis/resp"
)

// Inspect asks how the server keeps its keys, and where each stream ends.
func (streams) Inspect(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Facts, error) {
	const plenty = 1 << 30 // from which on the clients do as without a limit
	facts := driver.Facts{Client: socket.OwnClient}
	err := inDatabase(ctx, s, func(c *resp.Client) error {
		facts.Server, _ = serverVersion(ctx, c)
		facts.CutsOff = tlsDefect(facts.Server, s.TLS != nil)
		facts.Set, facts.FreeBytes = storageFacts(ctx, c, t), askFreeBytes(ctx, c, t, s)
		if onDisk := freeForSnapshots(ctx, c, t, s); onDisk > 0 && onDisk < cmp.Or(facts.FreeBytes, plenty) {
			facts.FreeBytes = onDisk
		}
		facts.IdleLimit = askIdleLimit(ctx, c, t)
		addFileFacts(&facts, s)
		addClientMemory(ctx, c, t, facts.Set)
		access := limitedAccess(ctx, c, t, s)
		if access != "" {
			facts.Set[factAccess], facts.Set[factOthersTrim] = access, ""
		}
		if server, _ := askInfo(ctx, c, "server"); server["run_id"] != "" {
			database, _ := databaseOf(s) // c has selected it
			facts.Place.Store = fmt.Sprint(server["run_id"], " ", database, " ", s.Streams[0])
		}
		for _, key := range s.Streams {
			info, err := askStream(ctx, c, key)
			if asIfEmpty := access != "" && isNoKey(err) || access == writeOnly && isNoPerm(err); err != nil && !asIfEmpty {
				return keyError("look up", key, err)
			}
			facts.Ends = append(facts.Ends, endOf(info).fact())
		}
		return nil
	})
	if users := s.Own().Of(kindGroups); err == nil && len(users) > 0 {
		facts.Set[factOthersTrim] = ""
		facts.Warnings = append(facts.Warnings, fmt.Sprintf(
			"the bench never trims your stream %s, so all messages of the run stay in the server's memory", users[0].Within))
	}
	return facts, err
}

// storageFacts returns what the server tells of its file and its memory. Hosted servers often refuse CONFIG. INFO then tells all
// but when the file is synced.
func storageFacts(ctx context.Context, c *resp.Client, t *driver.Trial) map[string]string {
	info, _ := askInfo(ctx, c) // which is empty after an error
	config := func(name string) string { return configValue(ctx, c, name) }
	set := map[string]string{
		setAppendOnly: cmp.Or(config(setAppendOnly), map[string]string{"0": "no", "1": "yes"}[info["aof_enabled"]]),
		setMaxMemory:  cmp.Or(config(setMaxMemory), info["maxmemory"]),
		setEviction:   cmp.Or(config(setEviction), info["maxmemory_policy"]),

		setAppendFsync: config(setAppendFsync),
		factReplicas:   info["connected_slaves"],
	}
	if set[setAppendOnly] == "yes" {
		set[factNoSyncOnRewrite] = config(factNoSyncOnRewrite)
	}
	if given, err := parseSize(strings.ToLower(t.Set[setMaxMemory])); err == nil && fmt.Sprint(given) == set[setMaxMemory] {
		set[setMaxMemory] = t.Set[setMaxMemory] // another spelling is no contradiction
	}
	return set
}

// addFileFacts adds on which file system the append-only file is, as far as that can be found out.
func addFileFacts(facts *driver.Facts, s *driver.Server) {
	if facts.Set[setAppendOnly] != "yes" {
		return
	}
	var fileSystem string
	if s.Dir != "" {
		fileSystem = disk.FileSystemOf(s.Dir)
	} else if s.Pid != 0 {
		fileSystem = disk.FileSystemOfOpenFile(s.Pid, ".aof")
	}
	facts.Set[factFileSystem] = fileSystem
	if facts.Set[setAppendFsync] == "always" && disk.InMemory(fileSystem) {
		facts.Warnings = append(facts.Warnings, fmt.Sprintf("%s=always reaches no disk: the server's files are on %s", setAppendFsync, fileSystem))
	}
}
