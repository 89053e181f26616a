// Package admission is an implementation detail of coordd, and is public only for compatibility.
//
// Deprecated: Nothing in this package has an effect. The node schedules requests itself.
package admission
