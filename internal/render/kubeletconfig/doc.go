// Package kubeletconfig reads and edits the settings of a kubelet that quorate did not install.
package kubeletconfig
