package inspection

import (
	"strings"
	"unicode/utf8"
)

const (
	// OtherClass is the class of names without a separator, and of those beyond the limits.
	OtherClass = "other"
	// MaxClasses limits the classes of the metrics, and those of a report.
	MaxClasses = 200
	// MaxClassBytes limits the length of a class.
	MaxClassBytes = 128

	// markClass is the class of the marks "NAME#once:TICK" that clients leave for finished jobs.
	// Otherwise each job would use up a class, even if its name differs only in an ID.
	markClass = "#once"
)

// AppendClass appends the class of a name to an empty buffer. The class is the part before the last
// colon or slash, with a star in place of each ID: "order:4711:pay" is in the class "order:*".
func AppendClass(class []byte, name string) []byte {
	if strings.Contains(name, markClass+":") {
		return append(class, markClass...)
	}
	start := 0
	for i := 0; i < len(name) && len(class) <= MaxClassBytes; i++ {
		if name[i] != ':' && name[i] != '/' {
			continue
		}
		if start > 0 {
			class = append(class, name[start-1])
		}
		class, start = appendSegment(class, name[start:i]), i+1
	}
	if len(class) == 0 || len(class) > MaxClassBytes || !utf8.Valid(class) {
		return append(class[:0], OtherClass...)
	}
	return class
}

// appendSegment keeps the braces of a hash tag, and a leading word as in "order-4711".
func appendSegment(class []byte, segment string) []byte {
	if !hasID(segment) {
		return append(class, segment...)
	}
	if segment[0] == '{' {
		class, segment = append(class, '{'), segment[1:]
	}
	rest := strings.TrimLeftFunc(segment, func(r rune) bool { return 'a' <= r && r <= 'z' })
	if n := len(segment) - len(rest); n >= 3 && rest != "" && (rest[0] == '-' || rest[0] == '_') &&
		!isID(segment[:n]) && !isEmail(rest) && rest == strings.ToLower(rest) {
		class = append(class, segment[:n+1]...)
	}
	class = append(class, '*')
	if strings.HasSuffix(segment, "}") {
		class = append(class, '}')
	}
	return class
}

// hasID accepts numbers, dates, IP and e-mail addresses, and segments of which a word is an ID.
func hasID(segment string) bool {
	start, letters, digits := 0, false, false
	for i := range len(segment) {
		switch c := segment[i]; {
		case isLower(c) || isUpper(c) || c >= utf8.RuneSelf:
			letters = true
		case isDigit(c):
			digits = true
		case isID(segment[start:i]) || c == '@' && isEmail(segment[i:]):
			return true
		default:
			start = i + 1
		}
	}
	return digits && !letters || isID(segment[start:]) || start > 0 && isMixedCaseID(segment)
}

func isEmail(text string) bool {
	_, domain, _ := strings.Cut(text, "@")
	return strings.Contains(domain, ".")
}

// isID accepts long numbers, hexadecimal IDs and random strings, but not the words of "v2",
// "sha256", "eu-west-1" or "sendInvoiceReminders".
func isID(word string) bool {
	digits, hex := 0, 0
	for i := range len(word) {
		if isDigit(word[i]) {
			digits++
		} else if c := word[i] | 0x20; 'a' <= c && c <= 'f' {
			hex++
		}
	}
	return digits >= 4 || digits == 3 && (len(word) == 3 || len(word) >= 16) ||
		len(word) >= 16 && isDigit(word[0]) ||
		len(word) >= 8 && digits+hex == len(word) || isMixedCaseID(word)
}

// isMixedCaseID accepts base 62 and base 64, which have more capitals and digits, or fewer vowels,
// than words in camel case.
func isMixedCaseID(text string) bool {
	if len(text) < 14 {
		return false
	}
	lower, upper, digits, vowels := 0, 0, 0, 0
	for i := range len(text) {
		switch text[i] | 0x20 {
		case 'a', 'e', 'i', 'o', 'u':
			vowels++
		}
		switch c := text[i]; {
		case isLower(c):
			lower++
		case isUpper(c):
			upper++
		case isDigit(c):
			digits++
		}
	}
	return lower > 0 && upper > 0 &&
		(3*(upper+digits) > len(text) || upper+digits > max(vowels, len(text)/5))
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
func isLower(c byte) bool { return 'a' <= c && c <= 'z' }
func isUpper(c byte) bool { return 'A' <= c && c <= 'Z' }
