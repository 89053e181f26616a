//go:build !linux

package main

import "context"

const isolated = false

// isolateNetwork always reports true. Without network namespaces, the default ports must be free.
func isolateNetwork(context.Context) (inside bool, err error) { return true, nil }
