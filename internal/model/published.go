package model

// Published holds the server URL that each document in the cluster gives its readers; "" if the document
// does not exist or has none.
type Published struct {
	ClusterInfo   Known[string] // kube-public/cluster-info, read by joining nodes
	KubeProxy     Known[string] // kube-system/kube-proxy, read by kube-proxy pods
	KubeadmConfig Known[string] // kube-system/kubeadm-config, read by manual runs of kubeadm
	Former        Set[string]   // the former endpoints that the cluster file keeps working
	OldCAs        bool          // a document was observed to have an earlier generation of a CA
}

// Differs reports whether a value is known to differ from the desired one. It is false if the desired value
// is unknown.
func Differs(have, want Known[string]) bool {
	w, cares := want.Get()
	return cares && have.Known() && !have.Is(w)
}
