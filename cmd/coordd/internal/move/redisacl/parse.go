package redisacl

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// UnknownRule is a rule, or a kind of line, whose meaning this package does not know. It may grant
// or restrict anything.
type UnknownRule struct {
	// Name is the rule's first word. The rest may be a secret.
	Name string
	// Owner is the kind and the name of the first line that has it, as in "user shop".
	Owner string
}

// parser reads one reply to ACL LIST.
type parser struct {
	database int
	category func(string) ([]string, error)
	roles    map[string]*User
	unknown  []UnknownRule
}

// Parse reads the lines of ACL LIST, and returns the users with their permissions in one database.
// category returns the reply to ACL CAT, and its errors are the only ones that Parse returns.
func Parse(
	lines []string, database int, category func(string) ([]string, error),
) (map[string]*User, error) {
	return (&parser{database: database, category: category}).parse(lines)
}

// UnknownRules returns one example of each unknown rule in the lines of ACL LIST.
func UnknownRules(lines []string) []UnknownRule {
	p := parser{category: noCategories}
	_, _ = p.parse(lines) // noCategories does not fail
	return p.unknown
}

func noCategories(string) ([]string, error) { return nil, nil }

// Names returns the names of the users in the lines of ACL LIST.
func Names(lines []string) (names []string) {
	for _, line := range lines {
		if words := strings.Fields(line); len(words) >= 2 && words[0] == "user" {
			names = append(names, words[1])
		}
	}
	return names
}

func (p *parser) parse(lines []string) (users map[string]*User, err error) {
	var roleLines, userLines [][]string
	for _, line := range lines {
		switch words := strings.Fields(line); {
		case len(words) >= 2 && words[0] == "role":
			roleLines = append(roleLines, words)
		case len(words) >= 2 && words[0] == "user":
			userLines = append(userLines, words)
		case len(words) > 0:
			p.noteUnknown(words[0], "a line of its own")
		}
	}
	if p.roles, err = p.parseAll(roleLines); err != nil {
		return nil, err
	}
	return p.parseAll(userLines)
}

func (p *parser) parseAll(lines [][]string) (byName map[string]*User, err error) {
	byName = map[string]*User{}
	for _, words := range lines {
		if byName[words[1]], err = p.parseLine(words); err != nil {
			return nil, err
		}
	}
	return byName, nil
}

// aliases has the long forms of rules. Redis accepts them, and Redis Cloud also lists them.
var aliases = map[string]string{
	"allkeys": "~*", "allchannels": "&*", "allcommands": "+@all", "nocommands": "-@all",
}

// parseLine reads a user or a role. A user has the selectors of its roles in addition to its own.
func (p *parser) parseLine(words []string) (*User, error) {
	s := &selector{commands: map[string]bool{}}
	if !slices.ContainsFunc(words[2:], func(rule string) bool {
		return rule[0] == '&' || rule == "resetchannels"
	}) {
		s.channels = []string{"*"} // Redis 6.0 does not restrict channels
	}
	u := &User{selectors: []*selector{s}}
	for _, rule := range words[2:] {
		if rest, opens := strings.CutPrefix(rule, "("); opens {
			s, rule = &selector{commands: map[string]bool{}}, rest
			u.selectors = append(u.selectors, s)
		}
		switch rule = cmp.Or(aliases[rule], rule); {
		case rule == "" || p.applyToUser(u, rule) || s.applyToNames(rule, p.database):
		case rule[0] == '+' || rule[0] == '-':
			if err := s.applyToCommands(rule, p.category); err != nil {
				return nil, err
			}
		default:
			u.hasUnknown = true
			p.noteUnknown(rule, words[0]+" "+words[1])
		}
	}
	return u, nil
}

var (
	ruleName   = regexp.MustCompile(`^[A-Za-z_-]{1,30}=?`)
	numberList = regexp.MustCompile(`^[0-9]+(,[0-9]+)*$`)
)

func (p *parser) noteUnknown(rule, owner string) {
	name := cmp.Or(ruleName.FindString(rule), rule[:1])
	if !slices.ContainsFunc(p.unknown, func(old UnknownRule) bool { return old.Name == name }) {
		p.unknown = append(p.unknown, UnknownRule{name, owner})
	}
}

// applyToUser reports whether it knows the rule.
func (p *parser) applyToUser(u *User, rule string) bool {
	roles, hasRoles := strings.CutPrefix(rule, "role=")
	switch {
	case rule == "on":
		u.enabled = true
	case rule == "nopass":
		u.noPassword = true
	case rule == "off", rule == "sanitize-payload", rule == "skip-sanitize-payload":
	case rule[0] == '#':
		u.hashes = append(u.hashes, rule[1:])
	case hasRoles:
		for name := range strings.SplitSeq(roles, ",") {
			role := p.roles[name]
			if role == nil {
				return false
			}
			u.selectors = append(u.selectors, role.selectors...)
			u.hasUnknown = u.hasUnknown || role.hasUnknown
		}
	default:
		return false
	}
	return true
}

// applyToNames reports whether the rule is a known one about keys, channels or databases.
func (s *selector) applyToNames(rule string, database int) bool {
	access, pattern, isKey := strings.Cut(rule, "~")
	numbers, hasDatabases := strings.CutPrefix(rule, "db=")
	switch {
	case isKey && slices.Contains([]string{"", "%R", "%W", "%RW"}, access):
		if access != "%W" {
			s.read = append(s.read, pattern)
		}
		if access != "%R" {
			s.write = append(s.write, pattern)
		}
	case rule[0] == '&':
		s.channels = append(s.channels, rule[1:])
	case rule == "resetkeys":
		s.read, s.write = nil, nil
	case rule == "resetchannels":
	case rule == "alldbs", rule == "resetdbs":
		s.lacksDatabase = rule == "resetdbs"
	case hasDatabases && numberList.MatchString(numbers):
		s.lacksDatabase = !slices.Contains(strings.Split(numbers, ","), strconv.Itoa(database))
	default:
		return false
	}
	return true
}

func (s *selector) applyToCommands(rule string, category func(string) ([]string, error)) error {
	var err error
	allow, names := rule[0] == '+', []string{strings.TrimSuffix(rule[1:], ")")}
	if names[0] == "@all" {
		s.allCommands, s.commands = allow, map[string]bool{}
		return nil
	}
	if name, is := strings.CutPrefix(names[0], "@"); is {
		names, err = category(name)
	}
	for _, name := range names {
		maps.DeleteFunc(s.commands, func(old string, _ bool) bool {
			return strings.HasPrefix(old, name+"|")
		})
		s.commands[name] = allow
	}
	return err
}
