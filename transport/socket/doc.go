// Package socket is an implementation detail of coordd, and is public only for compatibility.
//
// Deprecated: Use package net.
package socket
