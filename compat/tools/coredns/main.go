// Command coredns is CoreDNS with only the plugins that the clusters of `./dev kube` use. The others need the SDKs of
// several clouds, and take longer to compile than Kubernetes.
package main

import (
	"github.com/coredns/coredns/coremain"
	_ "github.com/coredns/coredns/plugin/errors"
	_ "github.com/coredns/coredns/plugin/kubernetes"
	_ "github.com/coredns/coredns/plugin/ready"
)

func main() { coremain.Run() }
