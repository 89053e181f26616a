// Package restore implements coordd restore and coordd recover, which seed the data directory of a
// new cluster from a backup or from a surviving node.
package restore
