// Package versions names the machine versions. A machine version fixes what the commands in the log
// mean. A change that alters the outcome of any command applies only from a new version on, so that
// old logs replay identically. Versions are permanent; add at most one per release.
package versions
