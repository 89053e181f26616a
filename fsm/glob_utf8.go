package fsm

import "unicode/utf8"

// MatchesUTF8 is [Matches], except that ? matches a whole character of a text that is valid UTF-8.
// Its work is not bounded as that of a command must be, so it is only for lists that people read.
func MatchesUTF8(pattern, text string) bool {
	if !utf8.ValidString(text) || utf8.RuneCountInString(text) == len(text) {
		return globMatch(pattern, text)
	}
	p, t := 0, 0
	starAt, starText := -1, 0
	for t < len(text) {
		if p < len(pattern) && pattern[p] == '*' {
			starAt, starText = p, t
			p++
			continue
		}
		if p < len(pattern) {
			size, ok := matchOne(pattern[p:], text[t])
			width := 1
			if pattern[p] == '?' {
				ok = utf8.RuneStart(text[t])
				_, width = utf8.DecodeRuneInString(text[t:])
			}
			if ok {
				p, t = p+size, t+width
				continue
			}
		}
		if starAt < 0 {
			return false
		}
		starText++
		p, t = starAt+1, starText
	}
	return globMatch(pattern[p:], "")
}
