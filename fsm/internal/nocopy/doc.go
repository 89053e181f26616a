// Package nocopy has the two conversions with which the state machine reads data in place. It is
// the only package of the state machine that imports unsafe.
package nocopy
