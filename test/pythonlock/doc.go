// Package pythonlock runs examples/python-lock, and its copy from the last release, against real
// nodes under faults. Its tests need the build tag integration.
package pythonlock
