// Package addons has the steps that apply, edit and remove add-ons: the objects that quorate or kubeadm keeps in the cluster.
package addons
