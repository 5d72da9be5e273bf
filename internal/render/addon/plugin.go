package addon

import (
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/util/lists"
)

// flannelHealthPort replaces 8081, on which the node-local nginx listens.
const flannelHealthPort = "8471"

var (
	// These match where flannel and Calico set the pod CIDR. Calico's lines are commented out in the published manifest.
	flannelRange  = regexp.MustCompile(`("Network": *")[^"]*`)
	calicoRange   = regexp.MustCompile(`(?m)^( *)# - name: CALICO_IPV4POOL_CIDR\n *#   value: .*`)
	flannelHealth = regexp.MustCompile(`(--healthz-port=|\bcontainerPort: |\bport: )8081\b`)
	// fullName matches an image reference with a registry, name and tag, as a runtime lists it.
	fullName = regexp.MustCompile(`^[\w-]+[.:][\w.:-]+(/[\w.-]+)+:[\w.-]+$`)
)

type object = map[string]any

// nodeAddress is the variable that makes a plugin's container use the node's internal address, by the container's name.
// Otherwise flannel takes the interface of the default route, and Calico the first one that it finds.
var nodeAddress = map[string]object{
	"kube-flannel": {"name": "FLANNELD_IFACE", "valueFrom": object{"fieldRef": object{"fieldPath": "status.hostIP"}}},
	"calico-node":  {"name": "IP_AUTODETECTION_METHOD", "value": "kubernetes-internal-ip"},
}

// Plugin adapts a network plugin's published manifest to a cluster, and lists its images. If repository is not empty,
// the images are taken from directly under it.
func Plugin(published []byte, pods, repository string) (text []byte, images []string, err error) {
	switch {
	case flannelRange.Match(published):
		published = flannelRange.ReplaceAll(published, []byte("${1}"+pods))
		published = flannelHealth.ReplaceAll(published, []byte("${1}"+flannelHealthPort))
	case calicoRange.Match(published):
		published = calicoRange.ReplaceAll(published, []byte("${1}- {name: CALICO_IPV4POOL_CIDR, value: "+pods+"}"))
	default:
		return nil, nil, errors.New("could not find where to set podCIDR in its manifest")
	}
	objects, err := manifest(published)
	if err != nil {
		return nil, nil, err
	}
	addressed := false
	for _, o := range objects {
		for _, c := range containersOf(o.(*unstructured.Unstructured)) {
			image := fmt.Sprint(c["image"])
			if !fullName.MatchString(image) {
				return nil, nil, fmt.Errorf("its manifest refers to the image %q without both a registry and a tag", image)
			}
			if repository != "" {
				image = repository + "/" + path.Base(image)
			}
			c["image"], images = image, append(images, image)
			if variable, ok := nodeAddress[fmt.Sprint(c["name"])]; ok {
				setVariable(c, variable)
				addressed = true
			}
		}
		document, err := json.Marshal(o)
		if err != nil {
			return nil, nil, err
		}
		text = fmt.Appendf(text, "---\n%s\n", document)
	}
	if !addressed {
		return nil, nil, errors.New("could not find where to set the node's address in its manifest")
	}
	return text, lists.Set(images), nil
}

// containersOf returns the containers of a workload. Changing them changes the workload.
func containersOf(workload *unstructured.Unstructured) (all []object) {
	for _, key := range []string{"initContainers", "containers"} {
		field, _, _ := unstructured.NestedFieldNoCopy(workload.Object, "spec", "template", "spec", key)
		list, _ := field.([]any)
		for _, item := range list {
			if c, ok := item.(object); ok {
				all = append(all, c)
			}
		}
	}
	return all
}

// setVariable adds an environment variable to a container, or replaces the one of that name.
func setVariable(container, variable object) {
	env, _ := container["env"].([]any)
	container["env"] = append(slices.DeleteFunc(env, func(item any) bool {
		other, _ := item.(object)
		return other["name"] == variable["name"]
	}), variable)
}

// Daemons returns the DaemonSets in a manifest.
func Daemons(text []byte) (all []appsv1.DaemonSet, err error) {
	objects, err := manifest(text)
	for _, o := range objects {
		if u := o.(*unstructured.Unstructured); u.GetKind() == "DaemonSet" && err == nil {
			all = append(all, appsv1.DaemonSet{})
			err = runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, &all[len(all)-1])
		}
	}
	return all, err
}
