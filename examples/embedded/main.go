package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/embedded"
)

// service has the settings of one copy.
type service struct {
	config                       embedded.Config
	listen, name, voters, caFile string
	index                        int
}

func main() {
	s := service{config: embedded.Config{
		RedisAddr: embedded.Off, HTTPAddr: embedded.Off, ResourceShare: 0.25,
		AutoReplace: true, // a copy that has lost its disk takes the place of its former node
	}}
	s.config.AddFlags(flag.CommandLine)
	if key := os.Getenv("COORDD_GOSSIP_KEY"); key != "" { // other users can see arguments
		if err := flag.Set("gossip-key", key); err != nil {
			log.Fatal("COORDD_GOSSIP_KEY: ", err)
		}
	}
	flag.StringVar(&s.listen, "listen", "127.0.0.1:8080", "address of the service's own HTTP server")
	flag.StringVar(&s.name, "name", "", "name of this copy; the default is its host and --listen")
	flag.StringVar(&s.voters, "voters", "", "Redis addresses of the copies with a node, with commas")
	flag.IntVar(&s.index, "index", 0, "number of this copy from 0; those after --voters run no node")
	flag.StringVar(&s.caFile, "voters-ca", "", "authority of the voters' certificates, to use TLS")
	flag.Parse()
	host, _ := os.Hostname()
	s.name = cmp.Or(s.name, host+"/"+s.listen)

	signaled, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := s.run(signaled)
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

// run runs the copy until a signal arrives or a part of it fails.
func (s *service) run(signaled context.Context) (err error) {
	ctx, fail := context.WithCancelCause(signaled)
	defer fail(nil)
	mux := http.NewServeMux()
	var ended atomic.Bool
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/coordd/readyz" && ended.Load() {
			http.Error(w, "the worker has ended", http.StatusServiceUnavailable)
			return
		}
		mux.ServeHTTP(w, r)
	})
	server := &http.Server{Addr: s.listen, Handler: handler, ReadHeaderTimeout: 5 * time.Second}
	defer func() { err = errors.Join(err, server.Close()) }()

	connect := s.dial
	if s.voters == "" || s.index < len(strings.Split(s.voters, ",")) {
		node, failure := embedded.StartNode(ctx, s.config)
		if failure != nil {
			return failure
		}
		// The node stops after the work, which needs it for its hand-over.
		defer func() { err = errors.Join(err, s.stop(node)) }()
		go func() {
			<-node.Done()
			fail(node.Err())
		}()
		mux.Handle("/coordd/", http.StripPrefix("/coordd", node.Handler()))
		connect = node.Client
	} else {
		// The quorum does not depend on this copy, so a rolling update need not wait for it.
		mux.HandleFunc("/coordd/readyz", func(http.ResponseWriter, *http.Request) {})
	}
	go func() { fail(s.serve(server)) }()

	cluster, err := connect(ctx, client.Options{
		Name: s.name, Username: os.Getenv("COORDD_USER"), Password: os.Getenv("COORDD_PASSWORD"),
	})
	if err == nil {
		err = work(ctx, cluster, s.name, func() { ended.Store(true) })
	}
	if fail(err); signaled.Err() != nil {
		return nil
	}
	return context.Cause(ctx)
}

func (s *service) serve(server *http.Server) error {
	if s.config.TLSCert == "" {
		return server.ListenAndServe()
	}
	return server.ListenAndServeTLS(s.config.TLSCert, s.config.TLSKey)
}

func (s *service) stop(node *embedded.Node) error {
	ctx, cancel := context.WithTimeout(context.Background(), s.config.ShutdownDelay+10*time.Second)
	defer cancel()
	return node.Stop(ctx)
}

// dial connects a copy without a node to the voters, which may still be starting.
func (s *service) dial(ctx context.Context, options client.Options) (*client.Client, error) {
	options.Endpoints = strings.Split(s.voters, ",")
	if s.caFile != "" {
		text, err := os.ReadFile(s.caFile)
		if err != nil {
			return nil, err
		}
		options.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		if !options.TLS.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("%s has no certificate", s.caFile)
		}
	}
	for {
		cluster, err := client.Dial(ctx, options)
		if err == nil || ctx.Err() != nil {
			return cluster, err
		}
		log.Print("waiting for the voters: ", err)
		time.Sleep(time.Second)
	}
}
