// Package pythonlock runs examples/python-lock, and the worker.py that earlier releases printed in
// docs/http.md, against real nodes under faults. Its tests need the build tag integration.
package pythonlock
