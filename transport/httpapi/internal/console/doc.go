// Package console is the web UI for operators. It shows a cluster's nodes, locks, sessions, pools,
// events and resources, and offers administrative actions.
//
// The files in assets are served as they are, without a build step: HTML, CSS and JavaScript
// modules. They use only the public HTTP API, so the page can do nothing that a program cannot.
//
//	main.js      the layout: navigation, sign-in and cluster warnings
//	views/       a module for each view
//	cluster.js   polls the nodes; verdict.js summarizes the cluster's health
//	chart.js     draws charts and bars; table.js draws sortable tables
//	api.js       sends requests; credentials.js holds the user's credentials
//	freshness.js marks data that could not be refreshed; filters.js matches names
//	dom.js       builds elements without parsing HTML; list.js renders a window of a long list
//
// Credentials are kept only in the page's memory: a reload discards them, and no other site or
// script can read them. The browser does not attach them to requests automatically, so other sites
// cannot use them.
package console
