package spec

import "strings"

// otherNames maps other tools' keys, in lower case and without dashes, to those of the cluster file.
var otherNames = func() map[string]string {
	out := map[string]string{}
	for key, names := range map[string]string{
		"hosts":                "nodes machines servers members",
		"address":              "ip host hostname publicaddress publicip externalip externaladdress ansiblehost ipaddress",
		"internalAddress":      "privateaddress privateip internalip advertiseaddress",
		"name":                 "clustername hostnameoverride nodename",
		"keyFile":              "privatekey privatekeypath identityfile identity keypath sshkey sshkeypath sshprivatekey key",
		"user":                 "username login sshuser ansibleuser",
		"port":                 "sshport ansibleport",
		"jump":                 "bastion proxyjump proxy jumphost gateway bastionhost",
		"passwordFile":         "password pass",
		"sudoPasswordFile":     "sudopassword becomepassword",
		"podCIDR":              "podsubnet podscidr clustercidr podnetworkcidr podnetwork pods kubepodscidr",
		"serviceCIDR":          "servicesubnet servicescidr servicenetwork serviceclusteriprange services kubeservicecidr",
		"cni":                  "networkplugin networkprovider plugin networking",
		"controlPlaneEndpoint": "endpoint apiendpoint apiserver controlplaneaddress externaldomain",
		"certSANs":             "sans tlssans apiserversans extrasans apiservercertsans",
		"version":              "kubernetesversion kubeversion k8sversion",
		"imageRepository":      "registry privateregistry imageregistry",
	} {
		for name := range strings.FieldsSeq(names) {
			out[name] = key
		}
	}
	return out
}()

// ourName returns the cluster file's equivalent of another tool's key, or "".
func ourName(key string) string {
	return otherNames[strings.NewReplacer("-", "", "_", "").Replace(strings.ToLower(key))]
}
