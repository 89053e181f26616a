// Package optest builds the ops and requests that the tests of the request path share.
package optest
