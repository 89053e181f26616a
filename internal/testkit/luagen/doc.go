// Package luagen generates Lua programs whose results are the same in Redis and in coordd.
package luagen
