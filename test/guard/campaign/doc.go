// Package campaign runs randomized histories against a guarded resource and checks the results. In
// each history, three holders own a lock in turn. A holder may be paused at one of its steps, lose
// a request or a response, or have a request delayed. Its successor then does its own work, after
// which the stale holder resumes. No stale write may be accepted, and no write applied twice.
//
// Start with history.go, which runs one history. fault.go has the faults and judge.go the checks.
// sql.go, s3.go and dynamodb.go are the holders' programs, written as docs/guards.md recommends.
// driver.go and transport.go inject the faults between them and the server. omissions.go removes
// the guards' rules one at a time, to show that a campaign detects each removal.
package campaign
