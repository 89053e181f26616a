package inspect

import (
	"strconv"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/ring"
)

// position formats an id. The zero id is the empty string.
func position(p command.Position) string {
	if p.IsZero() {
		return ""
	}
	return p.String()
}

func positions(list []command.Position) []string {
	out := make([]string, len(list))
	for i, p := range list {
		out[i] = position(p)
	}
	return out
}

func nameFields(name command.Name) Fields {
	return Fields{{"name", Text(name.Key)}, {"database", name.Database}}
}

// severalNames describes a list of names. A single name has the same fields as in single-key ops,
// so most consumers need only one case.
func severalNames(names []command.Name) Fields {
	if len(names) == 1 {
		return nameFields(names[0])
	}
	list := make([]Fields, len(names))
	for i, name := range names {
		list[i] = nameFields(name)
	}
	return Fields{{"names", list}}
}

// conditions is indexed by the number of a condition in the log.
var conditions = []string{
	command.Always:     "always",
	command.IfAbsent:   "if_absent",
	command.IfPresent:  "if_present",
	command.IfEqual:    "if_equal",
	command.IfNotEqual: "if_not_equal",
	command.IfNoExpiry: "if_no_expiry",
	command.IfExpiry:   "if_expiry",
	command.IfGreater:  "if_greater",
	command.IfLess:     "if_less",
}

func conditionName(condition command.Condition) string {
	if int(condition) < len(conditions) {
		return conditions[condition]
	}
	return "condition_" + strconv.Itoa(int(condition))
}

func conditionNames(list []command.Condition) []string {
	names := make([]string, len(list))
	for i, condition := range list {
		names[i] = conditionName(condition)
	}
	return names
}

// expiryFields describes a deadline: ttl_ms is relative to the entry's instant, unix_ms is wall
// time, and keep_ttl keeps the previous deadline.
func expiryFields(expiry command.Expiry) Fields {
	switch expiry.Mode {
	case command.ExpiryRelative:
		return Fields{{"ttl_ms", expiry.Milliseconds}}
	case command.ExpiryAbsolute:
		return Fields{{"unix_ms", expiry.Milliseconds}}
	case command.ExpiryKeep:
		return Fields{{"keep_ttl", true}}
	}
	return nil
}

// poolSettings describes the settings that an op sets.
func poolSettings(s command.PoolSettings, given command.PoolField) (fields Fields) {
	for _, setting := range []struct {
		field command.PoolField
		name  string
		value any
	}{
		{command.PoolZones, "zones", ring.Zones(s.Zones).String()},
		{command.PoolDebounce, "debounce_ms", s.Debounce},
		{command.PoolDrain, "drain_ms", s.Drain},
		{command.PoolMoves, "moves", s.Moves},
	} {
		if given&setting.field != 0 {
			fields = append(fields, Field{setting.name, setting.value})
		}
	}
	return fields
}
