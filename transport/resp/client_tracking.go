package resp

import (
	"fmt"
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/internal/pubsub"
	"github.com/coordd/coordd/transport/resp/wire"
)

// maxPrefixes limits the prefixes of one connection, because every change is compared with each.
const maxPrefixes = 1024

// parseTracking parses the options after ON or OFF.
func (c *connection) parseTracking(argv [][]byte) (pubsub.TrackingOptions, *command.Reply) {
	var request pubsub.TrackingOptions
	refused := func(format string, arguments ...any) (pubsub.TrackingOptions, *command.Reply) {
		refusal := errorf(format, arguments...)
		return request, &refusal
	}
	for i := 3; i < len(argv); i++ {
		more := i+1 < len(argv)
		switch {
		case is(argv[i], "redirect") && more:
			id, ok := wire.ParseInteger(argv[i+1])
			switch {
			case request.Redirect != 0:
				return refused("A client can only redirect to a single other client")
			case !ok:
				return refused("value is not an integer or out of range")
			case c.server.client(id) == nil:
				return refused("The client ID you want redirect to does not exist")
			}
			request.Redirect = id
			i++
		case is(argv[i], "prefix") && more:
			if len(argv[i+1]) > command.MaxNameBytes || len(request.Prefixes) == maxPrefixes {
				return refused("at most %d prefixes of %d bytes are possible",
					maxPrefixes, command.MaxNameBytes)
			}
			request.Prefixes = append(request.Prefixes, string(argv[i+1]))
			i++
		case is(argv[i], "bcast"):
			request.Broadcast = true
		case is(argv[i], "optin"):
			request.OptIn = true
		case is(argv[i], "optout"):
			request.OptOut = true
		case is(argv[i], "noloop"):
			request.NoLoop = true
		default:
			return refused("syntax error")
		}
	}
	return request, nil
}

// trackingConflict returns Redis' error message if the options contradict each other or the
// connection's current ones, and "" otherwise.
func (c *connection) trackingConflict(options pubsub.TrackingOptions) string {
	current, _, on := c.server.pubsub.TrackingOf(c)
	switch {
	case !options.Broadcast && len(options.Prefixes) > 0:
		return "PREFIX option requires BCAST mode to be enabled"
	case on && current.Broadcast != options.Broadcast:
		return "You can't switch BCAST mode on/off before disabling tracking for this client, " +
			"and then re-enabling it with a different mode."
	case options.Broadcast && (options.OptIn || options.OptOut):
		return "OPTIN and OPTOUT are not compatible with BCAST"
	case options.OptIn && options.OptOut:
		return "You can't specify both OPTIN mode and OPTOUT mode"
	case options.OptIn && current.OptOut || options.OptOut && current.OptIn:
		return "You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, " +
			"and then re-enabling it with a different mode."
	}
	// Overlapping prefixes would report a change twice.
	const format = "Prefix '%s' overlaps with %s prefix '%s'. " +
		"Prefixes for a single client must not overlap."
	for i, prefix := range options.Prefixes {
		overlaps := func(other string) bool {
			return strings.HasPrefix(prefix, other) || strings.HasPrefix(other, prefix)
		}
		if at := slices.IndexFunc(current.Prefixes, overlaps); at >= 0 {
			return fmt.Sprintf(format, prefix, "an existing", current.Prefixes[at])
		}
		if at := slices.IndexFunc(options.Prefixes[i+1:], overlaps); at >= 0 {
			return fmt.Sprintf(format, prefix, "another provided", options.Prefixes[i+1+at])
		}
	}
	return ""
}

func (c *connection) clientTracking(argv [][]byte) {
	options, refusal := c.parseTracking(argv)
	switch {
	case refusal != nil:
		c.reply(*refusal)
	case is(argv[2], "on"):
		c.reply(c.startTracking(options))
	case is(argv[2], "off"):
		c.stopTracking()
		c.reply(command.OK())
	default:
		c.reply(errorf("syntax error"))
	}
}

func (c *connection) startTracking(options pubsub.TrackingOptions) command.Reply {
	if conflict := c.trackingConflict(options); conflict != "" {
		return errorf("%s", conflict)
	}
	if c.tracker = c.server.pubsub.Track(c, c.lane, options); c.tracker == nil {
		return errorf("client-side caching is not supported: this node does not report changes")
	}
	return command.OK()
}

func (c *connection) stopTracking() {
	if c.tracker != nil {
		c.tracker.Stop()
		c.tracker, c.caching = nil, false
	}
}

func (c *connection) clientCaching(argv [][]byte) {
	yes := is(argv[2], "yes")
	switch {
	case c.tracker == nil:
		c.reply(errorf("CLIENT CACHING can be called only when the client is in tracking mode " +
			"with OPTIN or OPTOUT mode enabled"))
	case !yes && !is(argv[2], "no"):
		c.reply(errorf("syntax error"))
	case yes && !c.tracker.Options().OptIn:
		c.reply(errorf("CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode."))
	case !yes && !c.tracker.Options().OptOut:
		c.reply(errorf("CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode."))
	default:
		c.caching = true
		c.reply(command.OK())
	}
}

// trackReads registers the keys that a command reads. It must be called before the command runs.
func (c *connection) trackReads(r *row, op command.Op, argv [][]byte) {
	switch options := c.tracker.Options(); {
	case options.OptIn && !c.caching, options.OptOut && c.caching:
	case r.group == "scripting":
		keys, _ := r.keysOf(argv)
		for _, key := range keys {
			c.tracker.BeginRead(string(key), !strings.HasPrefix(r.flags, "readonly"))
		}
	case op.ReadOnly():
		names, _ := command.NamesOf(op)
		for _, name := range names {
			c.tracker.BeginRead(name.Key, false)
		}
	}
}

// changesCache reports whether ops may change a key that this client has cached.
func (c *connection) changesCache(ops []command.Op) bool {
	return c.tracker != nil && slices.ContainsFunc(ops, func(op command.Op) bool {
		return !op.ReadOnly() && c.tracker.InvalidatedBy(command.NamesOf(op))
	})
}

// sendOwnInvalidations must precede the reply to such a change. A follower gets that reply from the
// leader before it applies the change, and the client would meanwhile read its old value.
func (c *connection) sendOwnInvalidations() {
	c.tracker.Sync(c.server.node.Sync(c.ctx) == nil)
}

// trackingFlags returns the tracking flags of CLIENT LIST, and the ID of the client that receives
// the invalidations: 0 for this one, -1 without tracking. Any goroutine may call it.
func (c *connection) trackingFlags() (flags string, redirect int64) {
	options, redirectBroken, on := c.server.pubsub.TrackingOf(c)
	if !on {
		return "", -1
	}
	flags = "t"
	if redirectBroken {
		flags += "R"
	}
	if options.Broadcast {
		flags += "B"
	}
	return flags, options.Redirect
}

func (c *connection) redirect() int64 {
	_, id := c.trackingFlags()
	return id
}

func (c *connection) clientTrackingInfo([][]byte) {
	options, redirectBroken, on := c.server.pubsub.TrackingOf(c)
	flags := command.Reply{Type: command.ReplySet}
	add := func(flag string, set bool) {
		if set {
			flags.Elements = append(flags.Elements, bulk(flag))
		}
	}
	add("on", on)
	add("off", !on)
	add("bcast", options.Broadcast)
	add("optin", options.OptIn)
	add("caching-yes", options.OptIn && c.caching)
	add("optout", options.OptOut)
	add("caching-no", options.OptOut && c.caching)
	add("noloop", options.NoLoop)
	add("broken_redirect", redirectBroken)
	c.reply(command.Map(bulk("flags"), flags, bulk("redirect"), command.Integer(c.redirect()),
		bulk("prefixes"), bulks(slices.Sorted(slices.Values(options.Prefixes)))))
}
