package move

import (
	"regexp"
	"strings"
)

// djangoStart matches the KEY_PREFIX and the version that Django's cache puts before each key.
var djangoStart = regexp.MustCompile(`^(:\d+|[\w.-]+:1):([^\d:]|$)`)

// PrefixOf guesses the constant start of a name: up to two segments that end in a colon and have no
// digit, or else what precedes the first digit. The Namespace does not count as a segment.
func PrefixOf(name string) string {
	const longest = 96
	name, _, _ = strings.Cut(name[:min(len(name), longest)], "}")
	namespace := Namespace(name)
	first, rest, found := strings.Cut(name[len(namespace):], ":")
	if !found {
		if at := strings.IndexAny(first, "0123456789"); at >= 0 {
			first = first[:at]
		}
		return namespace + withoutID(first)
	}
	second, _, found := strings.Cut(rest, ":")
	if !found || strings.ContainsAny(second, "0123456789") {
		return namespace + first + ":"
	}
	return namespace + first + ":" + second + ":"
}

// withoutID removes the letters with which a hexadecimal ID begins, as in "schedule-fa" of
// "schedule-fa07".
func withoutID(start string) string {
	at := strings.LastIndexAny(start, "-_./")
	if at >= 0 && strings.Trim(start[at+1:], "abcdef") == "" {
		return start[:at+1]
	}
	return start
}

// laravelStart matches the default prefixes of Laravel's Redis connection and cache.
var laravelStart = regexp.MustCompile(`^[\w-]+?[_-]database[_-]([\w-]+?[_-]cache[_-]?:?)?`)

// Namespace returns the beginning of a name that Django or Laravel has added, or "".
func Namespace(name string) string {
	if match := djangoStart.FindStringSubmatch(name); match != nil {
		return match[1] + ":"
	}
	return laravelStart.FindString(name)
}
