package rest

import "net/http"

var moveShape = &shape{"Move", "A move of keys from Redis to coordd.", []property{
	{name: "move", about: "name of the move"},
	{name: "side", about: "the service that serves it: redis, coordd, or unknown after a restore"},
	{name: "redis", about: "address of Redis"},
	{name: "database", is: aNumber, about: "database of the keys"},
	{name: "prefixes", is: manyTexts, about: "prefixes of the keys and channels"},
	{name: "created", is: aToken, about: "token at its creation"},
	{name: "since", is: aToken, about: "token at the last switch"},
	{name: "attempt", is: aToken, about: "number of the last attempt to switch"},
	{name: "pending", is: manyTexts, rare: true, about: "added prefixes that Redis still serves"},
	{name: "revision", is: aToken, rare: true, about: "rises when prefixes are added or removed"},
}}

var moveRoutes = []*route{{
	method: http.MethodGet, pattern: "/v1/moves", id: "listMoves", command: "MOVE.INFO",
	group: "cluster", summary: "Lists the moves from Redis, and which service serves each.",
	answer: answer{
		kind: listed, status: http.StatusOK, list: "moves", says: "all moves",
		shape: &shape{"MoveList", "The moves.", []property{
			{name: "moves", is: objects, of: moveShape, about: "ordered by name"},
		}},
	},
}}
