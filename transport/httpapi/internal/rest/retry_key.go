package rest

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"

	"github.com/coordd/coordd/fsm/command"
)

// retryKeyHeader identifies the attempts at one acquire.
const retryKeyHeader = "Idempotency-Key"

const maxRetryKeyBytes = 256

// retryKeyParameter describes the header in the OpenAPI document.
var retryKeyParameter = object{
	"name": retryKeyHeader, "in": "header", "required": false,
	"description": "a new random text for each acquire. A retry with the same key and owner, at any " +
		"node, continues the first attempt instead of competing with it",
	"schema": object{"type": "string", "minLength": 1, "maxLength": maxRetryKeyBytes},
}

// takesRetryKey reports whether a route acquires locks or permits. Other routes ignore the header,
// because some HTTP libraries add it to every request.
func (r *route) takesRetryKey() bool { return slices.Equal(r.one, oneOwner) }

// applyRetryKey makes the key of an acquire part of its owner, unless a request number or an owner
// in a session already identifies a retry.
func (r *route) applyRetryKey(header http.Header, g *given) *problem {
	keys := header.Values(retryKeyHeader)
	if len(keys) == 0 || !r.takesRetryKey() {
		return nil
	}
	if len(keys) > 1 || keys[0] == "" || len(keys[0]) > maxRetryKeyBytes {
		return ofCode(command.CodeGeneric, "the header %s must be given once, with 1 to %d bytes",
			retryKeyHeader, maxRetryKeyBytes)
	}
	owner, isText := g.body["owner"].(string)
	if !isText && g.body["owner"] != nil || len(owner) > command.MaxOwnerBytes {
		return nil // the command refuses it
	}
	if g.body["session"] == nil || owner == "" && g.body["request"] == nil {
		g.body["owner"] = command.JoinRetryKey(owner, keys[0])
	}
	return nil
}

// ownerIdentifiesRetry reports whether an acquire continues an earlier one with the same owner.
// With neither a key nor a session, different clients may have chosen that owner.
func ownerIdentifiesRetry(header http.Header) bool {
	return header.Get(retryKeyHeader) != "" || header.Get(SecretHeader) != ""
}

// explainReusedKey replaces the state machine's message about a reused owner, which cannot change.
func explainReusedKey(p *problem) {
	var details struct{ Name, Reused string }
	if json.Unmarshal(p.Details, &details) == nil && details.Reused == "owner" {
		p.Message = "an acquire with the same " + retryKeyHeader + " already holds " +
			strconv.Quote(details.Name) + " with other names, another mode or other permits; " +
			"use a new key for each acquire"
	}
}

// withStoredOwner returns the words of a request that names a hold without a session and its owner,
// with the owner as the cluster has stored it. That differs if the acquire had a retry key, and
// either machine version 14 or a very long owner. It returns nil if there is no such hold.
func (d *executor) withStoredOwner(ctx context.Context, r *route, g *given) []string {
	owner, _ := g.body["owner"].(string)
	hold, _ := g.body["hold"].(string)
	if owner == "" || hold == "" || g.body["session"] != nil {
		return nil
	}
	holders, _ := d.execute(ctx, []string{"LOCK.INFO", g.path["name"]}).Lookup("holders")
	for _, holder := range holders.Elements {
		get := func(name string) command.Reply { value, _ := holder.Lookup(name); return value }
		ids := []string{string(get("waiter").Text)}
		if mode := string(get("mode").Text); mode == "exclusive" || mode == "multi" {
			ids = append(ids, strconv.FormatInt(get("token").Integer, 10))
		}
		stored := string(get("owner").Text)
		label, _ := command.SplitRetryKey(stored)
		if slices.Contains(ids, hold) && stored != owner && label == command.KeyedOwner(owner) {
			g.body["owner"] = stored
			words, _ := r.words(g) // the request was valid with the other owner
			return words
		}
	}
	return nil
}
