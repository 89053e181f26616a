package dependencies

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/miekg/dns"
)

// host is a node or a client, with its own address, folder and name server.
type host struct {
	gate
	name, address, folder string
	arguments             []string
	cluster               *cluster
	process               *process.Process
}

// domain ends each host name. The name of 10.0.0.1 is host-10-0-0-1.test.
const domain = ".test"

func (h *host) hostName() string {
	return "host-" + strings.ReplaceAll(h.address, ".", "-") + domain
}

// ServeDNS implements dns.Handler.
func (h *host) ServeDNS(w dns.ResponseWriter, query *dns.Msg) {
	reply := new(dns.Msg).SetReply(query)
	reply.RecursionAvailable = true
	question := query.Question[0]
	digits := strings.TrimPrefix(strings.TrimSuffix(question.Name, domain+"."), "host-")
	address := net.ParseIP(strings.ReplaceAll(digits, "-", "."))
	switch met := h.use(lookups); {
	case met != nil && met.mode == hang:
		return
	case met != nil:
		reply.Rcode = dns.RcodeServerFailure
	case address == nil:
		reply.Rcode = dns.RcodeNameError
	case question.Qtype == dns.TypeA:
		header := dns.RR_Header{Name: question.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}
		reply.Answer = []dns.RR{&dns.A{Hdr: header, A: address}}
	}
	_ = w.WriteMsg(reply) // the process may have ended
}

// etcFiles replace the machine's files for a host.
var etcFiles = []string{"resolv.conf", "nsswitch.conf"}

// prepare creates the host's folder and starts its name server.
func (h *host) prepare() error {
	if err := os.MkdirAll(h.folder, 0o700); err != nil {
		return err
	}
	for i, content := range []string{"nameserver " + h.address + "\n", "hosts: dns\n"} {
		if err := os.WriteFile(filepath.Join(h.folder, etcFiles[i]), []byte(content), 0o600); err != nil {
			return err
		}
	}
	socket, err := net.ListenPacket("udp", h.address+":53")
	if err != nil {
		return err
	}
	h.cluster.closers = append(h.cluster.closers, socket)
	go func() { _ = dns.ActivateAndServe(nil, socket, h) }() // it ends with the socket
	return nil
}

// launchWord is the argument with which the harness becomes the process of a host.
const launchWord = "launch"

// launch takes the host's folder, the program and its arguments.
func launch(arguments []string) error {
	var mounts []string
	for _, name := range etcFiles {
		mounts = append(mounts, filepath.Join(arguments[0], name))
	}
	return execIntercepted(mounts, arguments[1:])
}

func (h *host) start() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	log := filepath.Join(h.cluster.logs, h.name)
	output, err := os.OpenFile(log+".out", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	streams := map[string]string{log + ".out": stdout, log + ".log": stderr}
	err = intercept(func(stdin *os.File) (err error) {
		h.process, err = h.cluster.group.Start(process.Spec{
			Name: h.name, Path: self, Dir: h.folder, Stdin: stdin, Stdout: output,
			Args: slices.Concat([]string{Word, launchWord, h.folder, h.cluster.binary}, h.arguments),
		})
		return err
	}, func(path string) *fault {
		if stream := streams[path]; stream != "" {
			return h.use(stream)
		}
		return h.use(fileDependency(h.folder, path))
	})
	if err := errors.Join(err, output.Close()); err != nil {
		return fmt.Errorf("start %s: %w", h.name, err)
	}
	return nil
}

func (h *host) running() bool { return h.process != nil && h.process.Running() }
