package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/redis/resp"
)

// What TYPE answers.
const (
	typeStream = "stream"
	typeNone   = "none"
)

const (
	kindStream driver.ObjectKind = "stream" // goes with its entries and groups
	// kindGroups stands for the groups of a stream of the user's whose names begin alike.
	kindGroups driver.ObjectKind = "groups"
)

const rightsHint = "allow the user +@stream, +type, +del and the keys, or name another key with --stream"

// ownerGroup names a group without consumers that marks a stream as the trial's. If the server loses a stream, the next XADD
// creates one without that group.
func ownerGroup(s *driver.Server) string { return clients.TrialPrefix(s) + "owner" }

// databaseOf returns the number of the database that the URL names.
func databaseOf(s *driver.Server) (int, error) {
	n, err := strconv.ParseUint(cmp.Or(s.Path, "0"), 10, 31)
	if err != nil {
		return 0, &driver.HintError{Err: errors.New("the path of the URL is not the number of a database"), Hint: "write it as redis://HOST/0"}
	}
	return int(n), nil
}

// dialDatabase is dial for a client that uses keys.
func dialDatabase(ctx context.Context, s *driver.Server) (*resp.Client, error) {
	database, err := databaseOf(s)
	if err != nil {
		return nil, err
	}
	c := newClient(s, database)
	return c, c.Connect(ctx)
}

// inDatabase calls ask with a client of its own.
func inDatabase(ctx context.Context, s *driver.Server, ask func(*resp.Client) error) error {
	c, err := dialDatabase(ctx, s)
	if err != nil {
		return err
	}
	defer c.Close()
	if err = ask(c); err != nil {
		return cmp.Or(ctx.Err(), err)
	}
	return nil
}

// isRefusal reports whether err is a reply of the server, which has then done nothing.
func isRefusal(err error) bool {
	_, replied := errors.AsType[resp.Error](err)
	return replied
}

// isNoKey reports whether err says that a stream does not exist. XINFO and XGROUP have no code for that.
func isNoKey(err error) bool {
	return hasCode(err, "ERR no such key") || hasCode(err, "ERR The XGROUP subcommand requires the key to exist")
}

// keyError says what could not be done with a key, and adds a hint if the server has refused it.
func keyError(verb, key string, err error) error {
	failed := fmt.Errorf("%s stream %s: %w", verb, key, err)
	switch {
	case isNoPerm(err):
		return &driver.HintError{Err: failed, Hint: rightsHint}
	case hasCode(err, "READONLY"):
		return &driver.HintError{Err: failed, Hint: "name the primary, not a replica"}
	case hasCode(err, "OOM"):
		return &driver.HintError{Err: failed, Hint: "raise the server's maxmemory"}
	case isRefusal(err):
		return &driver.HintError{Err: failed, Hint: "the server must have the Streams of Redis 6.2 or newer"}
	}
	return failed
}

// Prepare creates streams with names of the trial's own. If the user has named the streams, it creates only those that are missing.
func (d streams) Prepare(
	ctx context.Context, t *driver.Trial, s *driver.Server,
) (keys []string, remove func(context.Context) error, err error) {
	o, err := parseStreamsOptions(t)
	if err != nil {
		return nil, nil, err
	}
	lasting, cancel := clients.UntilAnswered(ctx)
	defer cancel()
	err = inDatabase(lasting, s, func(c *resp.Client) error {
		if _, clustered := serverVersion(lasting, c); clustered {
			return &driver.HintError{
				Err:  errors.New("the server is a node of a Redis Cluster, and the clients do not follow keys to other nodes"),
				Hint: "name a server without cluster mode",
			}
		}
		access := limitedAccess(lasting, c, t, s)
		if err := checkLimitedAccess(t, access, s.Streams[0]); err != nil {
			return err
		}
		names := s.Streams
		if !s.StreamsNamed {
			names = clients.OwnNames(s)
		}
		for _, key := range names {
			if err := cmp.Or(ctx.Err(), prepareStream(lasting, c, t, s, o, key, access != "")); err != nil {
				return err
			}
			keys = append(keys, key)
		}
		return nil
	})
	return keys, func(ctx context.Context) error { return d.Remove(ctx, t, s) }, err
}

// prepareStream creates a stream, unless the user has one of that name, or has only limited access to it.
func prepareStream(ctx context.Context, c *resp.Client, t *driver.Trial, s *driver.Server, o streamsOptions, key string, limited bool) error {
	reply := c.Do(ctx, "TYPE", key)
	switch kind := reply.Text; {
	case reply.Err != nil:
		return keyError("look up", key, reply.Err)
	case o.maxLen > 0 && (kind == typeStream || t.InUse && t.End == driver.NearEnd):
		return &driver.HintError{
			Err:  fmt.Errorf("%s=%d would delete the entries of your stream %s", setMaxLen, o.maxLen, key),
			Hint: "leave that setting or --stream out",
		}
	case limited && (kind == typeStream || kind == typeNone): // the first XADD creates it, and it gets no group of the trial
		return nil
	case kind == typeStream:
		s.Own().Add(groupsOn(s, key))
		return nil
	case kind != typeNone:
		return &driver.HintError{Err: fmt.Errorf("the key %s holds a %s, not a stream", key, kind), Hint: "name another key with --stream"}
	}
	created := s.NewObject(t, kindStream, key)
	created.Identity = ownerGroup(s)
	s.Own().Add(created)
	if err := c.Do(ctx, "XGROUP", "CREATE", key, ownerGroup(s), "$", "MKSTREAM").Err; err != nil {
		if isRefusal(err) {
			s.Own().Drop(created)
		}
		return keyError("create", key, err)
	}
	if o.kept > 0 { // this removes nothing, but shows that the trimmer will be able to
		if _, err := trimBelow(ctx, c, key, entryID{}.String(), 1); err != nil {
			return keyError("trim", key, err)
		}
	}
	return nil
}
