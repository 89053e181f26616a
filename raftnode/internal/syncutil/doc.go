// Package syncutil has the small helpers for waiting and signalling that the parts of a node share.
package syncutil
