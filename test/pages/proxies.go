package main

import (
	"strings"

	"github.com/coordd/coordd/internal/testkit/pages"
)

func usedByHTTP(b pages.Block) bool { return b.Language == "nginx" || b.Language == "haproxy" }

// nginxFrame lets nginx run in the current directory, as the only user of a user namespace.
const nginxFrame = `daemon off; master_process off; user root; pid nginx.pid; events {}
http {
    access_log off;
    client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .;
    uwsgi_temp_path .; scgi_temp_path .;
    include site.conf;
}
`

// proxyChecks is a script whose argument is the port of a proxy with a timeout of three seconds.
const proxyChecks = `set -ex
api=http://127.0.0.1:$1/v1
lock=$api/locks/proxy%2F$1
waiting='{"owner": "job", "ttl_ms": 60000, "wait_ms": 60000}'
await_queue() {
  timeout "$2" sh -c "until curl -s $lock | jq -e '.queued == $1'; do sleep 0.1; done"
}
curl -fsS --json '{"ttl_ms": 600000}' $lock/acquire

# A cancelled job leaves the queue before the proxy's timeout would end its request.
curl -s --json "$waiting" $lock/acquire &
await_queue 1 20
kill $!
await_queue 0 2

# Waits that outlast the timeout take no node out of service.
for node in 1 2 3; do curl -s --json '{"ttl_ms": 900, "wait_ms": 9000}' $lock/acquire & done
wait
curl -fsS $lock

# A stream is not buffered.
curl -sN --max-time 2 -H 'Accept: text/event-stream' "$api/events?after=0-0&name=proxy/$1" |
  grep began
`

// httpProxies runs the page's proxy configurations, with shorter timeouts.
func httpProxies(blocks []pages.Block) []pages.Command {
	var s script
	s.write("proxy-checks.sh", proxyChecks)
	for _, block := range blocks {
		s.line = block.Line
		config := strings.ReplaceAll(block.Text, "60s", "3s")
		start, port := "haproxy -db -f haproxy.cfg", "8481"
		if block.Language == "nginx" {
			start, port = `nginx -e stderr -p "$PWD" -c nginx.conf`, "8480"
			s.write("nginx.conf", nginxFrame)
			s.write("site.conf", config)
		} else {
			s.write("haproxy.cfg", "global\n maxconn 100\n"+config)
		}
		s.run(start + " >proxy.log 2>&1 & " + pages.StopAtEnd)
		s.await("curl -sf 127.0.0.1:"+port+"/readyz", "proxy.log")
		s.run("sh proxy-checks.sh " + port)
	}
	return s.commands
}
