// Package applications runs whole applications through two proxies and every step of a move: Celery
// with Django's cache and locks, BullMQ with redis-semaphore, and Spring with Redisson 3 and 4.
//
// Each application runs twice and appends lines "APPLICATION INSTANCE EVENT SUBJECT" to one file,
// which orders them. The events are:
//
//	queued, done          the broker has accepted a job; a worker has run it
//	cached                a cache write and read have succeeded
//	enter, exit           a critical section that is much shorter than its lock's TTL
//	acquired, held, lost  a lock that is renewed for the whole run
//
// A lock's name begins with its group: "moved" belongs to the move from the start, "added" joins it
// later, and "outside" stays in Redis. The campaign adds the events down and up for a service.
package applications
