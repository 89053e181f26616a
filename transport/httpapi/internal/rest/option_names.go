package rest

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/coordd/coordd/fsm/command"
)

// optionOrQuoted matches a native option with the placeholders of its values. It also matches
// quoted text, so that nothing within the client's own words is taken for an option.
var optionOrQuoted = regexp.MustCompile(
	`"(\\.|[^"\\])*"|\b[A-Z]{2,}( id secret| text| owner| n)?\b`)

// explainError returns the problem for an error reply to the route's command. If the command's
// parser has refused its options, the message names the request's fields instead.
func (r *route) explainError(reply command.Reply) *problem {
	p := problemOf(reply)
	explainReusedKey(p)
	message, fromParser := strings.CutPrefix(p.Message, r.command)
	if reply.Code != command.CodeGeneric || !fromParser {
		return p
	}
	message = strings.TrimSuffix(message, "; see HELP "+r.command)
	message = optionOrQuoted.ReplaceAllStringFunc(message, func(match string) string {
		option, _, _ := strings.Cut(match, " ")
		for _, f := range r.fields {
			if f.option == option {
				return strconv.Quote(f.name)
			}
		}
		return match
	})
	if sentence, found := strings.CutPrefix(message, ": "); found {
		p.Message = sentence
	} else {
		p.Message = "this request" + message
	}
	return p
}
