// Package console is a page for people who run a cluster: its nodes, locks, sessions, pools, events
// and rates, and what operators may do about them.
// It is an implementation detail of coordd, and is public only for compatibility.
//
// The files in assets are served as they are, without a build step: HTML, CSS and JavaScript
// modules. They ask the public HTTP API alone, so the page can do nothing that a program could not.
//
//	main.js      the frame: navigation, signing in, what is wrong with the cluster
//	views/       a module for each view
//	cluster.js   watches the nodes; verdict.js says in a sentence how the cluster is
//	api.js       requests; credentials.js: whom they act for
//	dom.js       elements out of texts, which stay texts; list.js: long lists, a window at a time
//
// Credentials are kept in the page's memory alone: a reload forgets them, and no other site or
// script can read them. The browser adds nothing by itself to a request, so no other site can act
// with them.
package console
