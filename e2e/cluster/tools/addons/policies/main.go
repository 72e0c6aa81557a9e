// Policies enforces the end-to-end cluster's NetworkPolicies as rules of nftables, for the pods of one machine.
//
// It is for tests: IPv4 only, and a new pod is not isolated until its address is in its status.
package main

import (
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/clientcmd"
)

// pause bounds the runs of nft while pods come and go.
const pause = 500 * time.Millisecond

// table replaces the rules in one transaction. Its hooks see packets after kube-proxy has translated a Service's address.
const table = `add table ip policies
delete table ip policies
table ip policies {
chain from_pod {
%s
}
chain to_pod {
%s
}
chain forwarded {
type filter hook forward priority 0;
ct state established,related accept
ip saddr %s accept
jump from_pod
jump to_pod
}
chain delivered {
type filter hook input priority 0;
ct state established,related accept
jump from_pod
}
}
`

// cluster holds the objects that rules are made from.
type cluster struct {
	policies   []*networking.NetworkPolicy
	pods       []*core.Pod
	namespaces map[string]labels.Set
}

func main() {
	kubeconfig := flag.String("kubeconfig", "", "how to reach the API server")
	node := flag.String("node", "", "the machine whose pods are isolated")
	trusted := flag.String("trusted", "", "the address of the cases, which reaches every pod")
	flag.Parse()
	slog.Error("policies", "error", run(*kubeconfig, *node, *trusted))
	os.Exit(1)
}

func run(kubeconfig, node, trusted string) error {
	// Without it, packets between the pods of one bridge pass no hook.
	if err := os.WriteFile("/proc/sys/net/bridge/bridge-nf-call-iptables", []byte("1"), 0); err != nil {
		return fmt.Errorf("%w; run modprobe br_netfilter", err)
	}
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return err
	}
	factory := informers.NewSharedInformerFactory(kubernetes.NewForConfigOrDie(config), 0)
	policies := factory.Networking().V1().NetworkPolicies().Informer()
	pods, namespaces := factory.Core().V1().Pods().Informer(), factory.Core().V1().Namespaces().Informer()
	factory.Start(nil)
	factory.WaitForCacheSync(nil)
	for applied := ""; ; time.Sleep(pause) {
		c := cluster{list[*networking.NetworkPolicy](policies), list[*core.Pod](pods), map[string]labels.Set{}}
		// The address of a pod that has ended may be another's by now.
		c.pods = slices.DeleteFunc(c.pods, func(pod *core.Pod) bool {
			phase := pod.Status.Phase
			return pod.Status.PodIP == "" || pod.Spec.HostNetwork || phase == core.PodSucceeded || phase == core.PodFailed
		})
		for _, namespace := range list[*core.Namespace](namespaces) {
			c.namespaces[namespace.Name] = namespace.Labels
		}
		rules := fmt.Sprintf(table, c.chain(node, networking.PolicyTypeEgress), c.chain(node, networking.PolicyTypeIngress), trusted)
		if rules == applied {
			continue
		}
		nft := exec.Command("nft", "-f", "-")
		nft.Stdin = strings.NewReader(rules)
		if output, err := nft.CombinedOutput(); err != nil {
			return fmt.Errorf("nft: %w: %s", err, output)
		}
		applied = rules
	}
}

func list[T any](informer cache.SharedIndexInformer) (all []T) {
	for _, object := range informer.GetStore().List() {
		all = append(all, object.(T))
	}
	return all
}

// chain returns the rules of one direction: all that some policy allows, then a drop for each pod that a policy selects.
func (c cluster) chain(node string, direction networking.PolicyType) string {
	var allowed, dropped []string
	for _, policy := range c.policies {
		if !slices.Contains(policy.Spec.PolicyTypes, direction) {
			continue
		}
		for _, pod := range c.selected(policy.Namespace, networking.NetworkPolicyPeer{PodSelector: &policy.Spec.PodSelector}) {
			if pod.Spec.NodeName != node {
				continue
			}
			own := "ip daddr " + pod.Status.PodIP
			if direction == networking.PolicyTypeIngress {
				for _, rule := range policy.Spec.Ingress {
					allowed = append(allowed, product(own, c.peers("saddr", policy.Namespace, rule.From), c.ports(rule.Ports))...)
				}
			} else {
				own = "ip saddr " + pod.Status.PodIP
				for _, rule := range policy.Spec.Egress {
					allowed = append(allowed, product(own, c.peers("daddr", policy.Namespace, rule.To), c.ports(rule.Ports))...)
				}
			}
			dropped = append(dropped, own+" drop")
		}
	}
	slices.Sort(allowed)
	slices.Sort(dropped)
	return strings.Join(slices.Compact(append(allowed, dropped...)), "\n")
}

func product(own string, peers, ports []string) (rules []string) {
	for _, peer := range peers {
		for _, port := range ports {
			rules = append(rules, own+peer+port+" return")
		}
	}
	return rules
}

// peers returns a match for each peer; an empty list matches every address.
func (c cluster) peers(field, namespace string, peers []networking.NetworkPolicyPeer) (matches []string) {
	if len(peers) == 0 {
		return []string{""}
	}
	for _, peer := range peers {
		if block := peer.IPBlock; block == nil {
			for _, pod := range c.selected(namespace, peer) {
				matches = append(matches, fmt.Sprintf(" ip %s %s", field, pod.Status.PodIP))
			}
		} else if !strings.Contains(block.CIDR, ":") {
			match := fmt.Sprintf(" ip %s %s", field, block.CIDR)
			for _, except := range block.Except {
				match += fmt.Sprintf(" ip %s != %s", field, except)
			}
			matches = append(matches, match)
		}
	}
	return matches
}

// ports returns a match for each port; an empty list matches every port.
func (c cluster) ports(ports []networking.NetworkPolicyPort) (matches []string) {
	if len(ports) == 0 {
		return []string{""}
	}
	for _, port := range ports {
		protocol := strings.ToLower(string(*port.Protocol))
		switch {
		case port.Port == nil:
			matches = append(matches, " ip protocol "+protocol)
		case port.Port.Type == intstr.String:
			matches = append(matches, c.named(protocol, port.Port.StrVal)...)
		case port.EndPort != nil && *port.EndPort > port.Port.IntVal:
			matches = append(matches, fmt.Sprintf(" %s dport %d-%d", protocol, port.Port.IntVal, *port.EndPort))
		default:
			matches = append(matches, fmt.Sprintf(" %s dport %d", protocol, port.Port.IntVal))
		}
	}
	return matches
}

// named returns a match for each pod with a port of this name: the number depends on the destination.
func (c cluster) named(protocol, name string) (matches []string) {
	for _, pod := range c.pods {
		for _, container := range pod.Spec.Containers {
			for _, port := range container.Ports {
				if port.Name == name {
					matches = append(matches, fmt.Sprintf(" ip daddr %s %s dport %d", pod.Status.PodIP, protocol, port.ContainerPort))
				}
			}
		}
	}
	return matches
}

// selected returns the pods of a peer in a policy of this namespace.
func (c cluster) selected(namespace string, peer networking.NetworkPolicyPeer) (pods []*core.Pod) {
	ofNamespaces, ofPods := selector(peer.NamespaceSelector), selector(peer.PodSelector)
	for _, pod := range c.pods {
		isInScope := peer.NamespaceSelector != nil || pod.Namespace == namespace
		if isInScope && ofNamespaces.Matches(c.namespaces[pod.Namespace]) && ofPods.Matches(labels.Set(pod.Labels)) {
			pods = append(pods, pod)
		}
	}
	return pods
}

func selector(written *meta.LabelSelector) labels.Selector {
	if written == nil {
		return labels.Everything()
	}
	parsed, err := meta.LabelSelectorAsSelector(written)
	if err != nil {
		return labels.Nothing()
	}
	return parsed
}
