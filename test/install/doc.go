// Package install tests the files in deploy. It simulates the Kubernetes and Compose manifests with
// processes whose addresses change, installs the packages in a Debian chroot, and builds and runs
// the container image without a container engine.
//
//	go test -C test/install ./...
//
// It needs Linux and root; user namespaces are enough for the manifests. The chart tests need helm,
// and the test of the commands in docs/install.md also needs kube-apiserver, kubectl and etcd.
package install
