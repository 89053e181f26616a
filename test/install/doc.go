// Package install tests what deploy gives to whoever installs coordd: the manifests of Kubernetes
// and Compose are played by processes whose addresses change, the packages are installed in a
// Debian system of their own, and the container image is built and run without a container engine.
//
//	go test -C test/install ./...
//
// It needs Linux and root, or user namespaces for the manifests alone. The tests of the chart need
// helm.
package install
