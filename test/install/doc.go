// Package install tests the files in deploy, and the commands of docs/install.md.
//
//	go test -C test/install ./...
//
// checks the charts with helm, kube-apiserver, kubectl and etcd. It simulates the Compose file and
// the embedding example with processes, which needs Linux with user namespaces.
//
// With -kubelets, the chart runs on real kubelets while clients hold locks. kubelets/cluster.sh
// says what that needs, and which parts of the cluster are stand-ins.
//
// With -packages, the tests also build a release of the last commit. They install it with apt and
// dnf, by hand and with deploy/install, on copies of this machine that run systemd and sshd. They
// start its image in a Docker engine of their own, and install it in an empty Debian. That needs
// root, and the programs that ".ci/run deploy" installs. A test is skipped if the
// kernel lacks a feature that its sandbox needs.
package install
