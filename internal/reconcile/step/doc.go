// Package step has the rules that propose every change that quorate can make. The steps are in a package for each family:
//
//   - setup: packages, system settings, binaries and images
//   - certs: keys, certificates and their rotation
//   - membership: etcd members that join or leave
//   - run: starting and restarting components
//   - addons: objects in the cluster
//   - endpoint: clients of the control plane endpoint, and previous load balancers
//   - nodes: configuring, draining and removing nodes
//   - upgrade: what only upgrades need
//   - address: address changes
//   - recovery: recovering and restoring etcd
//   - timer: the maintenance timer and the history recorder
//
// Each step implements plan.Step, which describes its preconditions and effects on the model, and has a Do method, which carries it out on
// a host. Package precond has the preconditions that families share. Packages plan and engine order the steps, assess them and wait for
// them. The tests in this package plan with all rules together.
package step
