package options

import (
	"flag"
	"fmt"
	"slices"
	"strings"
)

// Topic is a group of flags that help shows under one heading.
type Topic struct {
	Title string // empty for the flags that are in no group
	Flags []Flag
}

// Flag describes one flag for help and for reference pages.
type Flag struct {
	Name        string
	Placeholder string // stands for the value; empty for a switch
	Usage       string
	Default     string // empty if the default is the zero value
	Variable    string // the environment variable; empty if there is none
	InFile      bool   // whether a config file may set the flag
}

// group is a heading with the names of its flags.
type group struct {
	title string
	names []string
}

// Group lists declared flags under a heading, in the given order. A name may be followed by a space
// and the placeholder of its value, as in "data-dir DIR". Group panics if a flag is not declared.
func (s *Set) Group(title string, flags ...string) {
	added := group{title: title}
	for _, text := range flags {
		name, placeholder, found := strings.Cut(text, " ")
		if s.Lookup(name) == nil {
			panic(fmt.Sprintf("the group %q lists the undeclared flag --%s", title, name))
		}
		if found {
			s.placeholders[name] = placeholder
		}
		added.names = append(added.names, name)
	}
	s.groups = append(s.groups, added)
}

// Topics returns every flag. The flags that are in no group come first, in alphabetical order, so a
// new flag appears in help even if no group lists it.
func (s *Set) Topics() []Topic {
	ungrouped := slices.DeleteFunc(s.names(), func(name string) bool {
		return slices.ContainsFunc(s.groups, func(g group) bool { return slices.Contains(g.names, name) })
	})
	var topics []Topic
	for _, g := range append([]group{{names: ungrouped}}, s.groups...) {
		if len(g.names) == 0 {
			continue
		}
		topic := Topic{Title: g.title}
		for _, name := range g.names {
			topic.Flags = append(topic.Flags, s.describe(s.Lookup(name)))
		}
		topics = append(topics, topic)
	}
	return topics
}

func (s *Set) describe(f *flag.Flag) Flag {
	described := Flag{Name: f.Name, Usage: f.Usage, InFile: !s.fileForbid[f.Name]}
	if !isSwitch(f) {
		described.Placeholder = s.placeholder(f)
	}
	if !slices.Contains([]string{"false", "0", "0s"}, f.DefValue) {
		described.Default = f.DefValue
	}
	if s.Environment {
		described.Variable = s.variable(f.Name)
	}
	return described
}
