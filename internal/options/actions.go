package options

import (
	"slices"
	"strings"
)

// Action is the help of one action of a subcommand, such as "create" in "coordd pool create".
//
// The rest of an action's help is selected from the subcommand's: the forms of Usage and the
// examples that name the action, and the flags that apply to it. A flag applies to all actions
// unless its description begins with some of them, as in "create, alter: how long to wait".
type Action struct {
	Summary string // one line without a full stop
	Details string // paragraphs, already wrapped
}

// forAction returns the help of an action, or c itself if it has no such action.
func (c Command) forAction(name string) Command {
	action, known := c.Actions[name]
	if !known {
		return c
	}
	own := Command{Name: c.Name + " " + name, Summary: action.Summary, Details: action.Details}
	for _, form := range c.Usage {
		if first, rest, _ := strings.Cut(form, " "); strings.Trim(first, "[]") == name {
			own.Usage = append(own.Usage, rest)
		}
	}
	for _, example := range c.Examples {
		if strings.HasPrefix(example.Line+" ", "coordd "+own.Name+" ") {
			own.Examples = append(own.Examples, example)
		}
	}
	return own
}

// TopicsOf is like Topics, but returns only the flags that apply to an action. If the subcommand
// has no such action, it returns all flags.
func (s *Set) TopicsOf(action string) []Topic {
	if s.Command.lacksAction(action) {
		return s.Topics()
	}
	var topics []Topic
	for _, topic := range s.Topics() {
		own := Topic{Title: topic.Title}
		for _, f := range topic.Flags {
			prefix, usage, _ := strings.Cut(f.Usage, ": ")
			switch actions := strings.Split(prefix, ", "); {
			case slices.ContainsFunc(actions, s.Command.lacksAction):
				own.Flags = append(own.Flags, f)
			case slices.Contains(actions, action):
				f.Usage = usage
				own.Flags = append(own.Flags, f)
			}
		}
		if len(own.Flags) > 0 {
			topics = append(topics, own)
		}
	}
	return topics
}

func (c Command) lacksAction(name string) bool {
	_, known := c.Actions[name]
	return !known
}
