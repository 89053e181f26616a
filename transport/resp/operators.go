package resp

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
)

// operatorPatience is how long a change of the cluster may take before the operator is told that its fate is unknown.
const operatorPatience = 30 * time.Second

func operatorRows() []*row {
	const flags, categories, group = "admin noscript", "@admin @slow @dangerous", "coordd"
	member := container("coordd.members", group, categories, "Changes the members of the cluster; for operators.",
		&row{name: "add", arity: -4, flags: flags, categories: categories, group: group, usage: "node-id peer-address [NONVOTER]", handle: (*connection).addMember,
			summary: "Adds a node. It becomes a voter once it has caught up, unless NONVOTER is given.",
			inMulti: refusedInMulti},
		&row{name: "remove", arity: 3, flags: flags, categories: categories, group: group, usage: "node-id", handle: (*connection).removeMember,
			summary: "Removes a node from the cluster.", inMulti: refusedInMulti},
		&row{
			name: "move", arity: 4, flags: flags, categories: categories, group: group,
			usage: "node-id peer-address", handle: (*connection).moveMember,
			summary: "Changes the peer address of a member, which must respond at the new address.",
			inMulti: refusedInMulti,
		},
	)
	for _, change := range member.children {
		change.forOperators = change.name != "help"
	}
	return []*row{
		{name: "coordd.status", arity: 1, flags: "loading stale", categories: "@slow", group: group, handle: (*connection).status,
			summary: "Returns the status of this node and its cluster as JSON."},
		member,
		usersRow(),
		{
			name: "coordd.finalize", arity: 1, flags: flags, categories: categories, group: group,
			handle: (*connection).finalize, forOperators: true, inMulti: refusedInMulti,
			summary: "Finalizes an upgrade, which then cannot be rolled back; for operators.",
		},
		{
			name: "coordd.backup", arity: 1, flags: flags, categories: categories, group: group,
			forOperators: true,
			handle:       (*connection).backUp, inMulti: refusedInMulti,
			summary: "Returns the next chunk of a backup, or an empty chunk at its end; for operators.",
		},
	}
}

func (c *connection) status([][]byte) {
	status := c.server.node.Status()
	for _, notice := range c.server.redlockDetector.notices(time.Now()) {
		if !c.user.UsesAll() { // the lock may be another user's
			notice, _, _ = strings.Cut(notice, " (client ")
		}
		status.Notices = append(status.Notices, notice)
	}
	text, err := json.Marshal(c.user.Status(status))
	if err != nil {
		c.reply(errorf("cannot encode the status as JSON: %s", err))
		return
	}
	c.reply(command.Bulk(text))
}

func (c *connection) addMember(argv [][]byte) {
	voter := len(argv) == 4
	if len(argv) > 5 || len(argv) == 5 && !is(argv[4], "nonvoter") {
		c.reply(errOption("COORDD.MEMBERS", argv[4]))
		return
	}
	nodeID, address := string(argv[2]), string(argv[3])
	c.operate("coordd.members|add", func(ctx context.Context) error {
		return c.server.native.Admin().AddMember(ctx, nodeID, address, voter)
	})
}

func (c *connection) removeMember(argv [][]byte) {
	nodeID := string(argv[2])
	c.operate("coordd.members|remove", func(ctx context.Context) error {
		return c.server.native.Admin().RemoveMember(ctx, nodeID)
	})
}

func (c *connection) moveMember(argv [][]byte) {
	nodeID, address := string(argv[2]), string(argv[3])
	c.operate("coordd.members|move", func(ctx context.Context) error {
		return c.server.native.Admin().MoveMember(ctx, nodeID, address)
	})
}

func (c *connection) finalize([][]byte) {
	c.operate("coordd.finalize", func(ctx context.Context) error {
		return c.server.native.Admin().FinalizeUpgrade(ctx)
	})
}

func (c *connection) transfer(argv [][]byte) {
	nodeID := ""
	switch len(argv) {
	case 1:
	case 2:
		nodeID = string(argv[1])
	default:
		c.reply(errOption("COORDD.TRANSFER", argv[2]))
		return
	}
	c.operate("coordd.transfer", func(ctx context.Context) error {
		return c.server.native.TransferLeadership(ctx, c.caller(), nodeID)
	})
}

// operate makes one change of the cluster, after all that the connection has sent before it. Unlike other commands it is answered when its fate is
// unknown: an operator looks, and no client resends it.
func (c *connection) operate(name string, change func(ctx context.Context) error) {
	if !c.mayOperate(name) {
		return
	}
	ctx, cancel := context.WithTimeout(c.ctx, operatorPatience)
	defer cancel()
	if err := change(ctx); err != nil {
		c.reply(command.Reply{
			Type: command.ReplyError, Code: native.CodeOf(err), Text: []byte(operatorError(err)),
		})
		return
	}
	c.reply(command.OK())
}

// mayOperate answers what came before, and refuses the command of a user who is no operator.
func (c *connection) mayOperate(name string) bool {
	if !c.user.Operator {
		c.reply(native.NotOperator(name))
		return false
	}
	c.carryOut()
	return !c.dropped && !c.closing
}

func operatorError(err error) string {
	if native.CodeOf(err) == command.CodeUnknownOutcome {
		return command.CodeUnknownOutcome.Prefix() +
			" the change was started and its outcome is unknown; check COORDD.STATUS: " + err.Error()
	}
	return err.Error()
}
