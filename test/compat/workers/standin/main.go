package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/coordd/coordd/embedded"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "standin:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, configuration io.Reader, out io.Writer) error {
	node, err := embedded.Start(ctx, embedded.Options{Nodes: 1})
	if err != nil {
		return err
	}
	defer func() { _ = node.Stop(context.Background()) }()
	for lines := bufio.NewScanner(configuration); lines.Scan(); {
		switch name, value, _ := strings.Cut(lines.Text(), " "); name {
		case "port":
			err = serve(ctx, "tcp", "127.0.0.1:"+value, node.Endpoints()[0])
		case "unixsocket":
			err = serve(ctx, "unix", value, node.Endpoints()[0])
		}
		if err != nil {
			return err
		}
	}
	fmt.Fprintln(out, "The server is now ready to accept connections") // the tests wait for this
	// Exit with the parent, because tests that panic do not stop their servers.
	for parent := os.Getppid(); ctx.Err() == nil && os.Getppid() == parent; {
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
	return nil
}

// serve forwards connections to a node until ctx ends.
func serve(ctx context.Context, network, address, node string) error {
	listener, err := new(net.ListenConfig).Listen(ctx, network, address)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go forward(client, node)
		}
	}()
	return nil
}

// forward copies data in both directions until either side closes.
func forward(client net.Conn, node string) {
	defer client.Close()
	server, err := net.Dial("tcp", node)
	if err != nil {
		return
	}
	defer server.Close()
	go func() {
		defer server.Close()
		_, _ = io.Copy(server, client)
	}()
	_, _ = io.Copy(client, server)
}
