package rest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// DocumentPath is where the OpenAPI document is served.
const DocumentPath = "/openapi.json"

// wholeNumber is the format of every integer. Without it generated clients take 32 bits, and
// replicated time does not fit into these after 25 days.
const wholeNumber = "int64"

// object is a JSON object of the document; its keys are written in order of the alphabet, so that the document is always the same.
type object = map[string]any

// Document is the API as an OpenAPI 3.1 document, made from the table that serves it.
func Document() []byte {
	paths := object{}
	schemas := object{"Problem": problemSchema()}
	for _, r := range routes {
		item, ok := paths[r.pattern].(object)
		if !ok {
			item = object{}
			paths[r.pattern] = item
		}
		item[strings.ToLower(r.method)] = r.operation(schemas)
	}
	document := object{
		"openapi": "3.1.0",
		"info": object{
			"title":   "coordd",
			"version": "1",
			"summary": "A lock service: leases, fencing tokens, queues, elections, worker pools.",
			"description": "Each operation corresponds to one native command (docs/protocol). Fencing " +
				"tokens are strings of digits. The fields now_ms, deadline_ms, until_ms, since_ms and " +
				"at_ms are cluster time, not Unix time: compare them with now_ms of the same response.",
		},
		"paths":    paths,
		"security": []any{object{}, object{"basic": []any{}}},
		"tags": []any{
			object{"name": "sessions"}, object{"name": "locks"}, object{"name": "elections"},
			object{"name": "jobs"}, object{"name": "pools"}, object{"name": "events"},
			object{"name": "cluster"},
		},
		"components": object{
			"schemas": schemas,
			"securitySchemes": object{"basic": object{"type": "http", "scheme": "basic",
				"description": "The name and password of a coordd user, if the cluster has users."}},
			"responses": errorResponses(),
		},
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(document); err != nil {
		panic(fmt.Sprintf("the OpenAPI document cannot be written: %v", err)) // it holds nothing but texts, numbers, lists and maps
	}
	return text.Bytes()
}

// operation describes a route, and adds the schemas of what it answers.
func (r *route) operation(schemas object) object {
	var parameters []any
	for i := range r.fields {
		f := &r.fields[i]
		if f.in == inBody {
			continue
		}
		parameters = append(parameters, object{
			"name": f.name, "in": [...]string{inPath: "path", inQuery: "query", inHeader: "header"}[f.in],
			"required": f.in == inPath || f.required, "description": f.about, "schema": f.schema(),
		})
	}
	if session := r.field("session", inBody); session != nil {
		parameters = append(parameters, object{
			"name": SecretHeader, "in": "header", "required": session.required,
			"description": "the session's secret, with the field session",
			"schema":      object{"type": "string"},
		})
	}
	if r.takesRetryKey() {
		parameters = append(parameters, retryKeyParameter)
	}
	operation := object{
		"operationId": r.id, "tags": []any{r.group}, "summary": r.summary, "description": "Native command: " + r.command + ".",
		"responses": r.responses(schemas),
	}
	if parameters != nil {
		operation["parameters"] = parameters
	}
	if r.inBody() {
		name := strings.ToUpper(r.id[:1]) + r.id[1:] + "Request"
		schemas[name] = r.bodySchema()
		operation["requestBody"] = object{"required": true,
			"content": object{"application/json": object{"schema": reference(name)}}}
	}
	return operation
}

func (r *route) bodySchema() object {
	properties := object{}
	var needed []string
	for i := range r.fields {
		f := &r.fields[i]
		if f.in != inBody {
			continue
		}
		schema := f.schema()
		schema["description"] = f.about
		properties[f.name] = schema
		if f.required {
			needed = append(needed, f.name)
		} else if !f.notNull {
			allowNull(schema)
		}
	}
	schema := object{"type": "object", "properties": properties, "additionalProperties": false}
	if needed != nil {
		schema["required"] = needed
	}
	if rules := r.dependencies(); len(rules) > 0 {
		schema["dependentSchemas"] = rules
	}
	if len(r.one) > 0 {
		schema["description"] = "Give one of " + strings.Join(r.one, ", ") + "."
		maps.Copy(schema, exactlyOne(r.one))
	}
	return schema
}

// dependencies say which fields must be there, and not empty, with another one.
func (r *route) dependencies() object {
	rules := object{}
	for i := range r.fields {
		f := &r.fields[i]
		if len(f.with) == 0 {
			continue
		}
		needed := object{}
		for _, name := range f.with {
			if r.field(name, inBody).kind == number {
				needed[name] = object{"type": "integer", "format": wholeNumber, "minimum": 1}
			} else {
				needed[name] = object{"type": "string", "minLength": 1}
			}
		}
		counts := object{"const": true}
		if f.kind != flag {
			counts = object{"not": object{"type": "null"}}
		}
		rules[f.name] = object{
			"if":   object{"properties": object{f.name: counts}},
			"then": object{"required": f.with, "properties": needed},
		}
	}
	return rules
}

// allowNull says that null is the same as no value, as programs send it that write every field.
func allowNull(schema object) {
	schema["type"] = []any{schema["type"], "null"}
	if words, ok := schema["enum"].([]string); ok {
		all := []any{nil}
		for _, word := range words {
			all = append(all, word)
		}
		schema["enum"] = all
	}
}

// exactlyOne wants one of the fields and no second. It says so with if, then and else, which
// validators go by and generators of clients pass over; of a oneOf they make a type for each
// choice.
func exactlyOne(names []string) object {
	there := func(name string) object {
		return object{"required": []any{name},
			"properties": object{name: object{"not": object{"type": "null"}}}}
	}
	if len(names) == 1 {
		return there(names[0])
	}
	var others []any
	for _, name := range names[1:] {
		others = append(others, there(name))
	}
	return object{
		"if": there(names[0]), "then": object{"not": object{"anyOf": others}},
		"else": exactlyOne(names[1:]),
	}
}

// schema describes what a field takes.
func (f *field) schema() object {
	aString := object{"type": "string"}
	if f.pattern != "" {
		aString["pattern"] = f.pattern
	}
	switch f.kind {
	case number:
		schema := object{
			"type": "integer", "format": wholeNumber, "minimum": f.least, "maximum": f.most,
		}
		if f.leastIfSet > 0 {
			schema["if"], schema["then"] = object{"minimum": 1}, object{"minimum": f.leastIfSet}
		}
		return schema
	case flag:
		return object{"type": "boolean"}
	case choice:
		return object{"type": "string", "enum": f.choices()}
	case countedAll:
		return object{"type": "array", "items": aName(), "uniqueItems": true,
			"minItems": f.least, "maxItems": f.most}
	case secret:
		return object{"type": "string", "minLength": 1}
	case texts, allAfter:
		return object{"type": "array", "items": aString, "minItems": f.least, "maxItems": f.most}
	case pairs:
		return object{"type": "array", "minItems": f.least, "maxItems": f.most, "items": object{
			"type": "object", "properties": object{"name": aName(),
				"hold": object{"type": "string", "pattern": holdPattern}},
			"required": []any{"name", "hold"}, "additionalProperties": false}}
	}
	if f.least > 0 {
		aString["minLength"] = f.least
	}
	if f.most > 0 { // a limit in bytes, and no text has fewer bytes than characters
		aString["maxLength"] = f.most
	}
	if f.fallback != "" {
		aString["default"] = f.fallback
	}
	return aString
}

// aName is the schema of a lock's name in a list.
func aName() object {
	return object{"type": "string", "minLength": 1, "maxLength": command.MaxNameBytes}
}

func (r *route) responses(schemas object) object {
	responses := object{"default": object{"$ref": "#/components/responses/Problem"}}
	common := commonErrors()
	for status, names := range r.errors() {
		responses[strconv.Itoa(status)] = errorResponse(names)
		if slices.Equal(names, common[status]) {
			responses[strconv.Itoa(status)] = object{"$ref": "#/components/responses/" + errorName(status)}
		}
	}
	answers := func(status int, says string, s *shape) {
		response := object{"description": says}
		if s != nil {
			s.addTo(schemas)
			response["content"] = object{"application/json": object{"schema": reference(s.name)}}
		}
		responses[strconv.Itoa(status)] = response
	}
	answers(r.answer.status, r.answer.says, r.answer.shape)
	if r.answer.kind == granted {
		answers(http.StatusAccepted, "a place in the queue", placeShape)
	}
	if r.streams {
		eventShape.addTo(schemas)
		content := responses[strconv.Itoa(r.answer.status)].(object)["content"].(object)
		content["text/event-stream"] = object{"schema": object{"type": "string",
			"description": "server-sent events, each with its position as id and an Event as data; " +
				"after the event type events-lost, read the lists again and continue from their position"}}
	}
	return responses
}

// errorName is what a response with errors is called that operations share.
func errorName(status int) string { return "Error" + strconv.Itoa(status) }

func errorResponse(names []string) object {
	return object{
		"description": "Codes: " + strings.Join(names, ", ") + ".",
		"content":     object{ProblemType: object{"schema": reference("Problem")}},
	}
}

// errorResponses are the responses that operations share.
func errorResponses() object {
	responses := object{"Problem": object{
		"description": "An error. If definite is true, the request had no effect.",
		"content":     object{ProblemType: object{"schema": reference("Problem")}},
	}}
	for status, names := range commonErrors() {
		responses[errorName(status)] = errorResponse(names)
	}
	return responses
}

func reference(name string) object { return object{"$ref": "#/components/schemas/" + name} }

// addTo adds the schema of a shape and of what is in it.
func (s *shape) addTo(schemas object) {
	if schemas[s.name] != nil {
		return
	}
	properties := object{}
	var names []string
	schemas[s.name] = object{"type": "object", "description": s.about, "properties": properties}
	for _, p := range s.properties {
		schema := p.schema()
		schema["description"] = p.about
		properties[p.name] = schema
		if !p.rare {
			names = append(names, p.name)
		}
		if p.of != nil {
			p.of.addTo(schemas)
		}
	}
	schemas[s.name].(object)["required"] = names
}

func (p *property) schema() object {
	switch p.is {
	case aNumber:
		return object{"type": "integer", "format": wholeNumber}
	case aToken:
		return object{"type": "string", "pattern": "^[0-9]+$"}
	case aFlag:
		return object{"type": "boolean"}
	case aMaybe:
		return object{"type": []any{"string", "null"}}
	case manyTexts:
		return object{"type": "array", "items": object{"type": "string"}}
	case manyNumbers:
		return object{"type": "array", "items": object{"type": "integer", "format": wholeNumber}}
	case aWord:
		return object{"type": "string", "enum": p.words}
	case rowsOrNull:
		return object{"type": []any{"array", "null"}, "items": reference(p.of.name)}
	case anObject:
		return reference(p.of.name)
	case objects:
		return object{"type": "array", "items": reference(p.of.name)}
	}
	return object{"type": "string"}
}

// problemSchema describes errors; the codes are those of the one error table.
func problemSchema() object {
	var codes []string
	for _, outcome := range slices.Concat(transport.Outcomes, transport.HTTPOutcomes) {
		if outcome.Definite && outcome.Status == http.StatusOK {
			continue
		}
		codes = append(codes, outcome.Name)
	}
	slices.Sort(codes)
	return object{
		"type": "object", "description": "An error in the format of RFC 9457. " +
			"docs/protocol/errors.md explains each code.",
		"required": []any{"title", "status", "code", "definite", "retry", "message"},
		"properties": object{
			"title":  object{"type": "string", "description": "what errors of this code mean"},
			"status": object{"type": "integer", "format": wholeNumber, "description": "the HTTP status"},
			"code":   object{"type": "string", "enum": codes, "description": "for programs"},
			"definite": object{"type": "boolean", "description": "true if the request had no effect; " +
				"false if it may have taken effect, or may still do so"},
			"retry": object{"type": "string", "enum": []any{transport.RetryNever, transport.RetryLater, transport.RetryIdentical, transport.RetryReopen},
				"description": "when to retry: never, later, same-request (only with the same session " +
					"and request number) or new-session"},
			"message": object{"type": "string",
				"description": "a human-readable description of the error"},
			"details": object{"type": "object",
				"description": "optional machine-readable details, which depend on the code"},
		},
	}
}

// serveDocument answers the OpenAPI document.
func (a *API) serveDocument(w http.ResponseWriter, r *http.Request) *problem {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		p := ofRow(transport.MethodNotAllowed, "this path takes GET")
		p.allow = "GET, HEAD"
		return p
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(a.document) // a client that went away is its own affair
	return nil
}
