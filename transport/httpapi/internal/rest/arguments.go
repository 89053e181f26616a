package rest

import (
	"encoding/base64"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// place says where a field comes from.
type place uint8

const (
	inPath place = iota
	inQuery
	inBody
	inHeader
)

// kind says what a field holds, and how it becomes words of a command.
type kind uint8

const (
	text       kind = iota // a text: option and text
	number                 // a whole number between two limits: option and number
	flag                   // true: the option alone
	choice                 // one of some words, each with the words that it becomes
	texts                  // texts: option and text for each
	countedAll             // texts: their number, and then all
	allAfter               // texts: option once, and then all
	sessionID              // SESSION, this id, and the secret of the header
	secret                 // the header with a session's secret
	pairs                  // objects of a name and a hold: both of each
	cursorText             // where a list goes on, as the page before said
)

// SecretHeader carries a session's secret, which never stands in a URL or in an access log.
const SecretHeader = "Coordd-Session-Secret"

// maxBodyBytes bounds a request's body.
const maxBodyBytes = 64 << 10

// field is one argument of a route.
type field struct {
	name        string
	in          place
	kind        kind
	option      string              // native option; empty: the value stands for itself, in the table's order
	words       map[string][]string // choice
	least, most int64               // number: its limits; text: bytes; texts and pairs: how many
	leastIfSet  int64               // number: the smallest value besides 0; the command checks it
	required    bool
	notNull     bool     // null is refused, instead of counting as absent
	fallback    string   // text: stands for a value that is not given
	pattern     string   // of a text, or of each of the texts, as the document says it
	bounded     bool     // a text beyond most is refused here; the native command would take it
	with        []string // fields that it needs (a flag: when it is true), as the document says it
	about       string
}

// given is what a request says, by the field's name: a string, json.Number, bool or []any.
type given struct {
	path   arguments
	query  map[string]any
	body   map[string]any
	secret string
}

// value is what a request gives for a field; nil when it gives nothing.
func (g *given) value(f *field) any {
	var value any
	var ok bool
	switch f.in {
	case inPath:
		value, ok = g.path[f.name], true
	case inQuery:
		value, ok = g.query[f.name]
	case inBody:
		value, ok = g.body[f.name]
	case inHeader:
		value, ok = g.secret, g.secret != ""
	}
	if !ok {
		return nil
	}
	return value
}

// read takes a request apart. Everything that its route does not know is refused, since a misspelt option that is ignored would be a lock taken in another way
// than its caller thinks.
func (r *route) read(w http.ResponseWriter, request *http.Request, path arguments) (*given, *problem) {
	g := &given{path: path, secret: request.Header.Get(SecretHeader)}
	var p *problem
	if g.query, p = r.readQuery(request.URL.RawQuery); p != nil {
		return nil, p
	}
	if !r.inBody() {
		return g, nil
	}
	// What a page of another site can send without asking is never JSON, so this also keeps those away.
	if media, _, _ := strings.Cut(request.Header.Get("Content-Type"), ";"); !strings.EqualFold(strings.TrimSpace(media), "application/json") {
		return nil, ofRow(transport.UnsupportedMediaType, "send the header Content-Type: "+
			"application/json, and a JSON object as the body; use {} if there are no fields")
	}
	raw, err := io.ReadAll(http.MaxBytesReader(w, request.Body, maxBodyBytes))
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &tooLarge):
		return nil, ofRow(transport.TooLarge, "the body exceeds the limit of %d bytes", maxBodyBytes)
	case err != nil:
		return nil, ofCode(command.CodeGeneric, "the body could not be read: %v", err)
	}
	g.body, p = r.readBody(raw)
	return g, p
}

// bodyOptions keep numbers as text, because a token does not fit into a float64. An escape of half
// a surrogate pair, as from a string that JavaScript has cut, becomes U+FFFD.
var bodyOptions = jsonv2.JoinOptions(
	jsontext.AllowInvalidUTF8(true),
	jsonv2.WithUnmarshalers(jsonv2.UnmarshalFromFunc(func(d *jsontext.Decoder, value *any) error {
		if d.PeekKind() == jsontext.KindNumber {
			*value = json.Number("")
		}
		return errors.ErrUnsupported // continues with the default decoding
	})),
)

// readBody reads one JSON object, and refuses fields that are unknown or stand there twice.
func (r *route) readBody(raw []byte) (map[string]any, *problem) {
	malformed := func(reason any) *problem {
		return ofCode(command.CodeGeneric, "the body is not one JSON object: %v", reason)
	}
	if !utf8.Valid(raw) {
		return nil, malformed("it is not UTF-8")
	}
	if jsontext.Value(raw).Kind() != jsontext.KindBeginObject {
		return nil, malformed("it does not begin with {")
	}
	var body map[string]any
	if err := jsonv2.Unmarshal(raw, &body, bodyOptions); err != nil {
		return nil, malformed(err)
	}
	for _, name := range slices.Sorted(maps.Keys(body)) {
		if r.field(name, inBody) == nil {
			return nil, ofCode(command.CodeGeneric, "unknown field %q; this request accepts %s",
				clipped(name), r.fieldNames(inBody))
		}
	}
	return body, nil
}

// readQuery reads the query as a body with the same fields would be read.
func (r *route) readQuery(raw string) (map[string]any, *problem) {
	values, err := url.ParseQuery(raw)
	if err != nil {
		return nil, ofCode(command.CodeGeneric, "the query is malformed: %v", err)
	}
	query := map[string]any{}
	for name, list := range values {
		f := r.field(name, inQuery)
		switch {
		case f == nil:
			return nil, ofCode(command.CodeGeneric, "unknown parameter %q; this request accepts %s",
				clipped(name), r.fieldNames(inQuery))
		case f.kind == texts:
			all := make([]any, len(list))
			for i, one := range list {
				all[i] = one
			}
			query[name] = all
		case len(list) > 1:
			return nil, ofCode(command.CodeGeneric, "%q is given twice", name)
		case f.kind == number:
			query[name] = json.Number(list[0])
		case f.kind == flag && (list[0] == "true" || list[0] == "false"):
			query[name] = list[0] == "true"
		default:
			query[name] = list[0]
		}
	}
	return query, nil
}

func (r *route) fieldNames(in place) string {
	var names []string
	for _, f := range r.fields {
		if f.in == in {
			names = append(names, f.name)
		}
	}
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

// words makes the native command of a request.
func (r *route) words(g *given) ([]string, *problem) {
	if p := r.checkPresence(g); p != nil {
		return nil, p
	}
	words := []string{r.command}
	for i := range r.fields {
		f := &r.fields[i]
		value := g.value(f)
		if value == nil && f.fallback != "" {
			value = f.fallback
		}
		if value == nil {
			continue
		}
		more, wrong := f.wordsOf(value, g)
		if wrong != "" {
			return nil, ofCode(command.CodeGeneric, "%s %s", f.name, wrong)
		}
		words = append(words, more...)
	}
	return append(words, r.always...), nil
}

// checkPresence refuses a request that lacks something, or says two things where one is meant.
func (r *route) checkPresence(g *given) *problem {
	for i := range r.fields {
		f := &r.fields[i]
		if value, present := g.body[f.name]; f.notNull && present && value == nil {
			return ofCode(command.CodeGeneric, "%s must not be null: %s", f.name, f.about)
		}
		if f.required && f.kind == secret && g.secret == "" {
			return ofCode(command.CodeBadSecret, "%s is missing: %s", f.name, f.about)
		}
		if f.required && g.value(f) == nil {
			return ofCode(command.CodeGeneric, "%s is missing: %s", f.name, f.about)
		}
	}
	var present []string
	for _, name := range r.one {
		if g.body[name] != nil {
			present = append(present, name)
		}
	}
	if len(r.one) > 0 && len(present) != 1 {
		return ofCode(command.CodeGeneric, "give exactly one of %s; the request has %d of them",
			strings.Join(r.one, ", "), len(present))
	}
	if r.field("session", inBody) == nil {
		return nil
	}
	switch named := g.body["session"] != nil; {
	case named && g.secret == "":
		return ofCode(command.CodeBadSecret,
			"session needs the session's secret, in the header %s", SecretHeader)
	case !named && g.secret != "":
		return ofCode(command.CodeBadSecret,
			"the header %s needs the field session",
			SecretHeader)
	}
	return nil
}

// wordsOf makes the words of one field, or says what is wrong with its value.
func (f *field) wordsOf(value any, g *given) (words []string, wrong string) {
	switch f.kind {
	case number:
		return f.numberWords(value)
	case flag:
		yes, ok := value.(bool)
		switch {
		case !ok:
			return nil, "must be true or false"
		case yes:
			return []string{f.option}, ""
		}
		return nil, ""
	case choice:
		name, _ := value.(string)
		words, ok := f.words[name]
		if !ok {
			return nil, "must be one of " + strings.Join(f.choices(), ", ")
		}
		return words, ""
	case texts, countedAll, allAfter:
		return f.textsWords(value)
	case pairs:
		return f.pairWords(value)
	case cursorText:
		encoded, isText := value.(string)
		decoded, err := base64.RawURLEncoding.DecodeString(encoded)
		if !isText || err != nil {
			return nil, "must be the cursor of the previous page"
		}
		if len(decoded) == 0 {
			return nil, ""
		}
		return []string{f.option, string(decoded)}, ""
	}
	one, ok := value.(string)
	switch {
	case !ok:
		return nil, "must be a string"
	case f.bounded && int64(len(one)) > f.most:
		return nil, "must have at most " + strconv.FormatInt(f.most, 10) + " bytes"
	case f.kind == sessionID:
		return []string{f.option, one, g.secret}, ""
	case f.option == "":
		return []string{one}, ""
	}
	return []string{f.option, one}, ""
}

func (f *field) numberWords(value any) (words []string, wrong string) {
	given, ok := value.(json.Number)
	n, err := wholeNumberOf(string(given))
	if !ok || err != nil || n < uint64(f.least) || n > uint64(f.most) {
		return nil, "must be a whole number from " +
			strconv.FormatInt(f.least, 10) + " to " + strconv.FormatInt(f.most, 10)
	}
	digits := strconv.FormatUint(n, 10)
	if f.option == "" {
		return []string{digits}, ""
	}
	return []string{f.option, digits}, ""
}

// wholeNumberOf reads a number without a fraction, in any of the ways in which JSON writes it:
// 1203.0 and 12e2 are whole numbers too, and programs whose numbers all have a fraction send them.
func wholeNumberOf(text string) (uint64, error) {
	if n, err := strconv.ParseUint(text, 10, 64); err == nil {
		return n, nil
	}
	n, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return 0, err
	}
	if n < 0 || n > maxSafe || n != math.Trunc(n) {
		return 0, strconv.ErrRange
	}
	return uint64(n), nil
}

func (f *field) textsWords(value any) (words []string, wrong string) {
	list, ok := value.([]any)
	if !ok || int64(len(list)) < f.least || int64(len(list)) > f.most {
		return nil, "must be an array of strings, " +
			strconv.FormatInt(f.least, 10) + " to " + strconv.FormatInt(f.most, 10) + " of them"
	}
	switch {
	case f.kind == countedAll:
		words = append(words, strconv.Itoa(len(list)))
	case f.kind == allAfter && len(list) > 0:
		words = append(words, f.option)
	}
	for _, each := range list {
		one, ok := each.(string)
		if !ok {
			return nil, "must be an array of strings"
		}
		if f.kind == texts {
			words = append(words, f.option)
		}
		words = append(words, one)
	}
	return words, ""
}

func (f *field) pairWords(value any) (words []string, wrong string) {
	list, ok := value.([]any)
	if !ok || int64(len(list)) < f.least || int64(len(list)) > f.most {
		return nil, "must be an array of objects with name and hold, " +
			strconv.FormatInt(f.least, 10) + " to " + strconv.FormatInt(f.most, 10) + " of them"
	}
	for _, each := range list {
		pair, _ := each.(map[string]any)
		name, okName := pair["name"].(string)
		hold, okHold := pair["hold"].(string)
		if len(pair) != 2 || !okName || !okHold {
			return nil, "must be an array of objects with the strings name and hold, and nothing else"
		}
		words = append(words, name, hold)
	}
	return words, ""
}

// choices are the words that a choice takes, in order.
func (f *field) choices() []string {
	list := make([]string, 0, len(f.words))
	for word := range f.words {
		list = append(list, word)
	}
	slices.Sort(list)
	return list
}

// waits reports whether a request asks to be answered later than at once.
func (g *given) waits() bool {
	positive := func(value any) bool {
		given, ok := value.(json.Number)
		n, err := wholeNumberOf(string(given))
		return ok && err == nil && n > 0
	}
	return positive(g.body["wait_ms"]) && g.body["async"] != true || positive(g.body["timeout_ms"]) || positive(g.query["block_ms"])
}

// clipped bounds what an answer repeats of a request.
func clipped(name string) string { return name[:min(len(name), 128)] }
