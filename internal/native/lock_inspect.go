package native

import (
	"context"
	"slices"
	"strconv"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/inspection"
)

// collectionTypes are the Redis types that have a size.
var collectionTypes = [...]command.Collection{
	command.Hash, command.MemberSet, command.SortedSet, command.List,
}

// parseInspect parses LOCK.INSPECT.
func parseInspect(r request) (Call, *command.Reply) {
	if refusal := checkLockName(r.database, r.argv[1]); refusal != nil {
		return Call{}, refusal
	}
	name := string(r.argv[1])
	return Call{Wait: task(func(ctx context.Context, s *Service) command.Reply {
		return s.inspectLock(ctx, r.who.Account, name)
	})}, nil
}

// inspectLock returns LOCK.INFO, with the content of a Redis key and the origin of every holder and
// waiter.
func (s *Service) inspectLock(ctx context.Context, viewer *Account, key string) command.Reply {
	// The type is not known yet. Asking for all of them keeps the content consistent with the token.
	name := command.Name{Key: key}
	ops := []command.Op{command.LockInfo{Name: key}, command.Get{Name: name}}
	for _, of := range collectionTypes {
		ops = append(ops, command.CollectionSize{Name: name, Type: of})
		if of != command.List {
			ops = append(ops, command.MemberScan{Name: name, Type: of, Count: command.MaxListed})
		}
	}
	own := len(ops)
	for database := uint8(1); database < command.MaxDatabases; database++ {
		ops = append(ops, command.Exists{Names: []command.Name{{Database: database, Key: key}}})
	}
	// Large replies split the read. A fingerprint that is read first is never newer than the
	// holders that are shown with it.
	ops = append([]command.Op{command.LockFingerprint{Name: key}}, ops...)
	replies, read, refusal := s.readWithMoment(ctx, ops...)
	if refusal != nil {
		return *refusal
	}
	fingerprint, replies := replies[0], replies[1:]
	info := replies[0]
	if info.IsError() {
		return info
	}
	var content keyContent
	lookup := originLookup{wantsClock: true}
	if mode, _ := info.Lookup("mode"); string(mode.Text) == "redis" {
		content = contentOf(replies[1], replies[2:own])
		subject := inspection.Subject{Key: []byte(key), Token: command.Token(numberIn(info, "token"))}
		lookup.add(&info, subject)
		for i := range content.members {
			subject.Member = content.hashes[i]
			lookup.add(&content.members[i], subject)
		}
	}
	for _, field := range []string{"holders", "waiters"} {
		rows := rowsIn(info, field)
		for i := range rows {
			lookup.addNative(&rows[i])
		}
	}
	setField(&info, "since_ms", command.Integer(oldestGrant(rowsIn(info, "holders"))))
	setField(&info, "type", text(content.typeName))
	setField(&info, "value", shown(content.value))
	setField(&info, "members_total", command.Integer(content.size))
	setField(&info, "members", command.Array(content.members...))
	setField(&info, "other_databases",
		otherDatabases(func(database int) bool { return replies[own+database-1].Integer > 0 }))
	missing := lookup.complete(ctx, s, viewer, read)
	setField(&info, "missing_nodes", missing)
	setField(&info, "fingerprint", fingerprint)
	setUnixTime(&info, "since_unix_ms", lookup.clock, command.Instant(numberIn(info, "since_ms")))
	lookup.addUnixTimes(&info, "holders", "waiters")
	s.addOtherNames(ctx, viewer, key, &info)
	return s.explainInfo(viewer, key, info)
}

// oldestGrant returns when the oldest hold began that has not ended, or 0 if there is none.
func oldestGrant(holders []command.Reply) (since int64) {
	for _, holder := range holders {
		kept, _ := holder.Lookup("kept")
		if began := numberIn(holder, "since_ms"); len(kept.Text) == 0 && (since == 0 || began < since) {
			since = began
		}
	}
	return since
}

// addOtherNames adds the other names of a multi-lock, unless its hold has ended.
func (s *Service) addOtherNames(
	ctx context.Context, viewer *Account, key string, info *command.Reply,
) {
	holders := rowsIn(*info, "holders")
	if len(holders) != 1 {
		return
	}
	if mode, _ := holders[0].Lookup("mode"); string(mode.Text) != "multi" {
		return
	}
	outcome := command.HoldOutcome{Name: key, Waiter: positionIn(holders[0], "waiter")}
	names := rowsIn(s.execute(ctx, s.node.OpenLane(), outcome), "names")
	if len(names) == 0 {
		return
	}
	setField(info, "other_names_total", command.Integer(int64(len(names)-1)))
	others := slices.DeleteFunc(slices.Clone(names), func(name command.Reply) bool {
		return string(name.Text) == key || !viewer.Uses(string(name.Text))
	})
	setField(info, "other_names", command.Array(others...))
}

// otherDatabases lists the databases above 0 for which a condition holds.
func otherDatabases(holds func(database int) bool) command.Reply {
	var found []command.Reply
	for database := 1; database < command.MaxDatabases; database++ {
		if holds(database) {
			found = append(found, text(strconv.Itoa(database)))
		}
	}
	return command.Array(found...)
}

// keyContent is the value of a Redis key, or its first members.
type keyContent struct {
	typeName string
	value    []byte
	size     int64
	members  []command.Reply
	hashes   []uint64 // of the members' full names
}

// contentOf reads the replies to GET, and to the size and scan of each of collectionTypes.
func contentOf(value command.Reply, collections []command.Reply) keyContent {
	if value.Type == command.ReplyBulk {
		return keyContent{typeName: "string", value: value.Text}
	}
	if len(collections) == 0 {
		return keyContent{}
	}
	for i, of := range collectionTypes {
		if size := collections[2*i]; size.Type == command.ReplyInteger && size.Integer > 0 {
			content := keyContent{typeName: of.String(), size: size.Integer}
			if of != command.List && len(collections[2*i+1].Elements) == 2 {
				content.addMembers(of, collections[2*i+1].Elements[1].Elements)
			}
			return content
		}
	}
	return keyContent{}
}

func (c *keyContent) addMembers(of command.Collection, scanned []command.Reply) {
	width := 2
	if of == command.MemberSet {
		width = 1
	}
	for ; len(scanned) >= width && len(c.members) < command.MaxListed; scanned = scanned[width:] {
		var value []byte
		if width == 2 {
			value = scanned[1].Text
		}
		c.hashes = append(c.hashes, inspection.HashMember(scanned[0].Text))
		c.members = append(c.members,
			command.Map(text("member"), shown(scanned[0].Text), text("value"), shown(value)))
	}
}
