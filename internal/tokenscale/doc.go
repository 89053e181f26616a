// Package tokenscale maps times to fencing tokens, and has the limits of a token floor. A new
// cluster, a restore and a raise all use this scale, so the latest of them has the highest tokens.
//
// Lua prints numbers with 14 significant digits, so scripts cannot distinguish longer tokens. The
// number of 10 µs steps since 2020 has 14 digits from March 2023 to September 2051, and stays above
// the tokens of a cluster that writes fewer than 100,000 log entries per second.
package tokenscale
