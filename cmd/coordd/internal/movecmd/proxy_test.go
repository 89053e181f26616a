package movecmd

import (
	"testing"

	"github.com/coordd/coordd/internal/options"
)

func TestProxyNeedsTLSOrInsecureBeyondLoopback(t *testing.T) {
	for address, exposed := range map[options.Address]bool{
		"127.0.0.1:1": false, "127.8.0.1:1": false, "[::1]:1": false, "LocalHost:1": false,
		":1": true, "0.0.0.0:1": true, "[::]:1": true, "192.0.2.1:1": true, "proxy.example:1": true,
	} {
		for _, insecure := range []bool{false, true} {
			flags := proxyFlags{listen: address, httpAddr: "0.0.0.0:2", insecure: insecure}
			if _, err := flags.serverTLS(); (err != nil) != (exposed && !insecure) {
				t.Errorf("%s, insecure %t: got %v", address, insecure, err)
			}
		}
	}
}
