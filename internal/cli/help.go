package cli

import "github.com/spf13/cobra"

// section adds commands to the root, under a heading of its help.
func section(root *cobra.Command, title string, members ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
	for _, cmd := range members {
		cmd.GroupID = title
	}
	root.AddCommand(members...)
}

// These end the help of the commands that may have to fetch binaries in an emergency.
const (
	prepareHelp = `
It first downloads or builds those that this machine lacks. To be ready without a network,
run quorate artifacts build -f FILE in advance, and again after each upgrade.`
	scratchHelp = "\n\nThis command needs Linux, and the binaries of etcd and kube-apiserver." + prepareHelp
	restoreHelp = "\n\nFor new hosts or an adopted cluster, this command needs the cluster's binaries and images." + prepareHelp
)

// recoveryTopic returns `quorate help recovery`.
func recoveryTopic() *cobra.Command {
	return &cobra.Command{Use: "recovery", Short: "Choose the right command when something is down or lost",
		Long: `Pods keep running while the control plane is down, so you have time to be careful.
Do not reset or reinstall a control plane node, and do not delete etcd's data.

The commands below read ./cluster.yaml, or the file that you pass with -f FILE. However,
backup restore and drill restore --from ignore ./cluster.yaml, and need no cluster file.
The others need one. If you have none, backup restore writes the one from a backup. adopt can
also write one, even if the API of a kubeadm cluster is down or certificates have expired:
    quorate adopt --host USER@ADDRESS --output cluster.yaml

First, find out what is wrong. These commands change nothing:
    quorate status
    quorate doctor

A namespace or an object was deleted by mistake
  Act now: without recorded history, etcd forgets it in 5 to 10 minutes.
    quorate undo namespace NAME
    quorate undo KIND/NAME -n NAMESPACE

A service or a host is down, or certificates have expired, but etcd has quorum
  If the host will not come back, first replace it in the cluster file.
    quorate apply
  An expired CA blocks apply. Extend it first:
    quorate rotate ca --extend --restart-pods

etcd has no quorum, but a member's disk has survived
  Bring the failed hosts back if you can, because that loses nothing. Otherwise,
  continue from the survivor. Writes that it had not received are lost.
    quorate etcd recover

The hosts are there, but the data is wrong or damaged on all members
  Roll the whole cluster back. Everything that was written since then is lost.
    quorate etcd snapshot list
    quorate etcd restore HOST:PATH
  With recorded history (spec.keep.history), you can choose the moment:
    quorate etcd restore --at TIME

All control plane nodes are gone, with their disks
  Leave the workers running. Without -f, the first command only writes the cluster file
  from the backup. Enter the new hosts there, and pass it to the second command.
    quorate backup restore LOCATION -i KEY
    quorate backup restore LOCATION -i KEY -f FILE --accept-new
  With a snapshot and SNAPSHOT.keys.tar instead, enter the new hosts in your own file:
    quorate etcd restore SNAPSHOT --accept-new

Each command shows its plan and asks before it changes the cluster. quorate cannot recover
or restore an unmanaged etcd.

Nothing is wrong, and you want to be prepared
  The commands above may have to download or build binaries. Fetch those now and after
  each upgrade, on the machine that you would use. Then rehearse, which changes no host.
  The rehearsal uses your mirrors and compares with the cluster only if you pass -f.
    quorate artifacts build
    quorate drill restore --from LOCATION -i KEY -f FILE`}
}
