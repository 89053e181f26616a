package rest

import (
	"net/http"
)

// maxFilters is how many values each filter of events takes. The node bounds all of them together.
const maxFilters = 256

// maxBlock is how long a page of events may be waited for, in ms.
const maxBlock = 60_000

var fFilters = []field{
	{name: "name", in: inQuery, kind: texts, option: "NAME", most: maxFilters,
		about: "only events of this lock; may be repeated"},
	{name: "prefix", in: inQuery, kind: texts, option: "PREFIX", most: maxFilters,
		about: "only events of locks with this prefix; may be repeated"},
	{
		name: "session", in: inQuery, kind: texts, option: "SESSION", pattern: idPattern,
		most: maxFilters, about: "only events of this session; may be repeated",
	},
	{
		name: "contains", in: inQuery, option: "CONTAINS",
		about: "only names that contain this text, in any letter case",
	},
	{
		name: "lost", in: inQuery, kind: flag, option: "LOST",
		about: "only holds that ended without a release",
	},
}

var fAfter = field{
	name: "after", in: inQuery, fallback: "$", pattern: afterPattern,
	about: "position of the last event, page or list that you have seen; $ or empty starts now",
}

var eventRoutes = []*route{
	{method: http.MethodGet, pattern: "/v1/events", id: "readEvents", command: "EVENTS.READ", group: "events", streams: true,
		summary: "Returns a page of the lock and session events after a position. If the client " +
			"accepts text/event-stream, it streams server-sent events instead.",
		fields: append([]field{fAfter, fCount, {name: "block_ms", in: inQuery, kind: number,
			option: "BLOCK", most: maxBlock,
			about: "how long to wait for the first event, in milliseconds"}},
			fFilters...),
		answer: answer{status: http.StatusOK, shape: eventPageShape, says: "a page, or a stream"}},
}

// streamRoute makes the command of a stream; it has no path of its own.
var streamRoute = &route{command: "EVENTS.SUBSCRIBE", fields: append([]field{fAfter}, fFilters...)}

// routes is the table of the API.
var routes = func() (all []*route) {
	for _, family := range [][]*route{
		sessionRoutes, lockRoutes, electionRoutes, poolRoutes, eventRoutes, clusterRoutes, moveRoutes,
		inspectionRoutes, jobRoutes,
	} {
		all = append(all, family...)
	}
	return all
}()
