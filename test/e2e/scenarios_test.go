//go:build lab

package e2e

import "quorate.dev/quorate/test/e2e/schedule"

const (
	inQuick   = schedule.Quick
	inAll     = schedule.All
	inRelease = schedule.Release
	benchmark = schedule.Benchmark
)

// scenarios run in this order. To share a cluster, put a row below one that leaves what it needs.
//
// The columns: name, tier, budget in seconds, fixture needed, fixture left, function, area.
var scenarios = []scenario{
	// The life of one systemd cluster.
	{"foreign-software", inQuick, 20, bare, bare, testForeign, nil},
	{"create-killed", inQuick, 70, bare, outdated, testCreateKilled, nil},
	{"rollback", inAll, 70, outdated, outdated, testRollback, upgrading},
	{"upgrade", inQuick, 110, outdated, twoWorkers, testUpgrade, upgrading},
	{"inspect", inQuick, 40, twoWorkers, twoWorkers, testInspect, nil},
	{"host-lost", inAll, 100, twoWorkers, twoWorkers, testHostLost, nil},
	{"remove-worker", inQuick, 35, twoWorkers, threeNodes, testRemoveWorker, nil},
	{"replace", inQuick, 80, threeNodes, replaced, testReplace, nil},
	{"resize", inQuick, 55, replaced, threeNodes, testResize, nil},
	{"etcd-maintenance", inAll, 25, threeNodes, threeNodes, testEtcdMaintenance, etcdAdmin},
	{"heal", inQuick, 30, threeNodes, threeNodes, testHeal, nil},
	{"drill", inQuick, 25, threeNodes, threeNodes, testDrill, drilling},
	{"recover", inQuick, 90, threeNodes, threeNodes, testRecover, recovering},
	{"reset", inQuick, 10, threeNodes, nil, testReset, nil},

	// A cluster that kubeadm made.
	{"adopt", inQuick, 60, byKubeadm, adoptedKubeadm, testAdopt, adoption},
	{"adopt-grow", inQuick, 40, adoptedKubeadm, nil, testAdoptGrow, adoption},

	// More of systemd clusters.
	{"pod-network", inAll, 55, threeNodes, threeNodes, testPodNetwork, diagnosis},
	{"builtin-lb", inAll, 200, threeNodes, threeNodes, testBuiltin, balancing},
	{"rotate-keys", inAll, 180, threeNodes, threeNodes, testRotateTokens, keyMaterial},
	{"restore-cut-short", inAll, 100, threeNodes, nil, testRestoreCutShort, recovering},
	{"keep", inAll, 300, threeNodes, nil, testKeep, maintenance},
	{"hazards", inAll, 600, threeNodes, nil, testHazards, nil},
	{"change", inAll, 200, twoWorkers, nil, testChange, nil},
	{"drill-commands", inAll, 180, twoWorkers, nil, testDrillCommands, drilling},
	{"drill-sample", inAll, 480, drillable, nil, testDrillSample, drilling},
	{"interrupted", inAll, 120, hosts(3, 0), nil, testInterrupted, nil},
	{"trials-sample", inAll, 300, hosts(4, 1), nil, testTrialsSample, nil},
	{"conformance", inAll, 200, hosts(2, 1), nil, testSquare, nil},
	{"restore-killed", inAll, 100, hosts(1, 0), nil, testRestore, recovering},
	{"recover-external", inAll, 150, hosts(2, 0, "--etcd", "3"), nil, testRecoverExternal, recovering},
	{"etcd-only-member", inAll, 100, hosts(2, 0, "--etcd", "1"), nil, testWitness, nil},
	{"rotate-secrets", inAll, 150, hosts(1, 0), nil, testRotateSecrets, keyMaterial},
	{"keep-etcd-only", inAll, 60, hosts(1, 0, "--etcd", "1"), nil, testKeepApart, maintenance},
	{"hardened-host", inAll, 150, hosts(1, 0), nil, testOrdinaryHost, hostChecks},
	{"upgrade-air-gap", inAll, 150, hosts(1, 3, "--etcd", "1"), nil, testUpgradeAirGap, artifacts},

	// The kubeadm flavour.
	{"kubeadm", inAll, 330, hosts(3, 1).kubeadm(), nil, testKubeadm, staticPods},
	{"kubeadm-upgrade-single", inAll, 140, outdatedSingle, nil, testUpgradeSingleNode, upgrading},
	{"kubeadm-expired", inAll, 90, hosts(1, 0).kubeadm(), nil, testExpiredFlavour, keyMaterial},
	{"doctor", inAll, 270, hosts(1, 1), nil, testDoctor, diagnosis},
	{"own-containerd", inAll, 100, hosts(1, 1).kubeadm(), nil, testOwnRuntime, nil},
	{"image-repository", inAll, 120, hosts(1, 0), nil, testImageRepository, artifacts},

	// Adopted clusters.
	{"adopt-care", inAll, 180, adoptedKubeadm, nil, testAdoptCare, adoption},
	{"adopt-external-etcd", inAll, 280, hosts(3, 1, "--etcd", "1"), nil, testAdoptEtcd, adoption},
	{"adopt-joined", inAll, 240, hosts(1, 2), nil, testAdoptJoined, adoption},
	{"adopt-expired", inAll, 200, hosts(2, 0), nil, testExpiredKubeadm, adoption},
	{"adopt-keep", inAll, 120, hosts(1, 0), nil, testKeepAdopted, maintenance},
	{"units-adopt", inAll, 110, hosts(3, 1), nil, testAdoptUnits, handWritten},
	{"units-grow", inAll, 300, hosts(4, 2), nil, testConvertUnits, handWritten},
	{"units-ca-key", inAll, 120, hosts(2, 0), nil, testConvertUnitsCAKey, handWritten},
	{"units-expired", inAll, 100, hosts(1, 1), nil, testExpiredUnits, handWritten},
	{"units-upgrade", inAll, 240, hosts(3, 3), nil, testUpgradeUnits, handWritten},

	// Clusters with the layouts of KubeKey and Kubespray.
	{"kubekey-grow", inAll, 200, kubekey.adopted, kubekey.grown, testInstallerGrow, installers},
	{"kubekey-restore", inAll, 100, kubekey.grown, kubekey.grown, testInstallerRestore, installers},
	{"kubekey-care", inAll, 70, kubekey.grown, kubekey.grown, testInstallerCare, installers},
	{"kubekey-replace", inAll, 200, kubekey.grown, nil, testInstallerReplace, installers},
	{"kubekey-upgrade", inAll, 180, kubekey.adopted, nil, testInstallerUpgrade, installers},
	{"kubekey-dedicated-etcd", inRelease, 300, hosts(2, 1, "--etcd", "3").on(upgradeFrom), nil, testInstallerDedicated, installers},
	{"kubespray-grow", inAll, 200, kubespray.adopted, kubespray.grown, testInstallerGrow, installers},
	{"kubespray-restore", inRelease, 100, kubespray.grown, kubespray.grown, testInstallerRestore, installers},
	{"kubespray-care", inRelease, 70, kubespray.grown, kubespray.grown, testInstallerCare, installers},
	{"kubespray-replace", inAll, 200, kubespray.grown, nil, testInstallerReplace, installers},
	{"kubespray-upgrade", inRelease, 180, kubespray.adopted, nil, testInstallerUpgrade, installers},

	// Load balancers and networks.
	{"haproxy", inAll, 110, hosts(1, 1, "--load-balancers", "2"), nil, testHAProxy, balancing},
	{"lb-kinds", inAll, 300, hosts(3, 1, "--load-balancers", "2"), nil, testKinds, balancing},
	{"lb-external", inAll, 130, hosts(1, 1, "--load-balancers", "1"), nil, testOutside, balancing},
	{"dual-stack", inAll, 80, hosts(1, 2, "--ip", "dual"), nil, testDualStack, nil},
	{"ipv6", inAll, 180, ipv6, nil, testNetworkIPv6, nil},
	{"routed-worker", inAll, 120, routed, nil, testNetworkSegments, nil},
	{"nat-refused", inAll, 15, hosts(2, 1), nil, testNetworkRefused, hostChecks},
	{"flannel", inAll, 200, hosts(1, 1, "--packages", "ufw,firewalld").nginx(), nil, testFlannel, cniPlugins},

	// Hosts, and the slow tests of other packages.
	{"vm", inAll, 300, hosts(1, 0, "--vm", "1"), nil, testMachine, labs},
	{"ssh", inAll, 60, hosts(1, 0), nil, testSSH, sshClient},
	{"lab", inAll, 90, nil, nil, testLab, labs},
	{"packaging", inAll, 180, nil, nil, testPackaging, packaging},

	// Before a release: the scenarios that do not fit in three hours.
	{"hostile-worker", inRelease, 360, hosts(3, 1), nil, testHostile, nil},
	{"kubeadm-by-hand", inRelease, 240, hosts(4, 0).kubeadm(), nil, testKubeadmHands, staticPods},
	{"kubeadm-recover", inRelease, 220, hosts(3, 0).kubeadm(), nil, testKubeadmRecover, recovering},
	{"restore-new-hosts", inRelease, 180, hosts(2, 1).created("cp1", "w1"), nil, testRestoreNewHosts, recovering},
	{"kubeadm-restore-new-hosts", inRelease, 300, hosts(2, 1, "--etcd", "2").kubeadm().created("cp1", "etcd1", "w1"), nil,
		testRestoreNewHosts, recovering},
	{"adopt-change", inRelease, 480, hosts(4, 2), nil, testAdoptChange, adoption},
	{"race", inRelease, 1200, nil, nil, testRace, nil},
	{"reported-faults", inRelease, 190, threeNodes, threeNodes, testReportedFaults, diagnosis},
	{"keep-s3", inRelease, 150, threeNodes, nil, testKeepS3, maintenance},
	{"backup-disaster-single", inRelease, 180, withSpares(1), nil, testBackupDisaster, backups},
	{"backup-disaster", inRelease, 300, withSpares(3), nil, testBackupDisaster, backups},
	{"backup-hosts", inRelease, 240, hosts(1, 0, "--etcd", "1"), nil, testBackupHosts, backups},
	{"undo", inRelease, 240, hosts(1, 0).created(), nil, testUndo, undoing},
	{"adopt-undo", inRelease, 120, hosts(1, 0), nil, testUndoAdopted, undoing},
	{"restore-at", inRelease, 200, hosts(1, 0), nil, testRestoreAt, backups},
	{"backup-units", inRelease, 120, hosts(1, 1), nil, testBackupUnits, backups},
	{"upgrade-emulated", inRelease, 240, hosts(3, 0), nil, testUpgradeEmulated, upgrading},
	{"kubeadm-custom", inRelease, 270, hosts(3, 0).kubeadm(), nil, testKubeadmCustom, staticPods},
	{"drill-timeouts", inRelease, 150, hosts(3, 0).then(forDrills).created(), nil, testDrillTimeouts, drilling},
	{"triple-failure", inRelease, 480, procedureLab, nil, testProcedureD, balancing},
	{"kubeadm-convert", inRelease, 300, hosts(3, 2), nil, testConvert, staticPods},
	{"kubeadm-external-etcd", inRelease, 180, hosts(2, 0, "--etcd", "4").kubeadm(), nil, testKubeadmExternal, staticPods},
	{"kubeadm-crio", inRelease, 240, hosts(1, 1).kubeadm(), nil, testKubeadmCRIO, nil},
	{"adopt-restore-new-hosts", inRelease, 240, adoptedKubeadm, nil, testAdoptRestore, recovering},
	{"adopt-restore-endpoint", inRelease, 180, hosts(2, 1), nil, testAdoptRestoreEndpoint, recovering},
	{"kubekey-restore-new-hosts", inRelease, 240, hosts(2, 1).on(upgradeFrom), nil, testInstallerRestoreNew("kubekey.sh"), recovering},
	{"kubespray-restore-new-hosts", inRelease, 240, hosts(2, 1).on(upgradeFrom), nil, testInstallerRestoreNew("kubespray.sh"), recovering},
	{"kubekey-backup", inRelease, 420, hosts(4, 1).on(upgradeFrom), nil, testInstallerBackup, backups},
	{"adopt-edited", inRelease, 120, adoptedKubeadm, nil, testAdoptEdited, adoption},
	{"adopt-endpoint", inRelease, 300, hosts(2, 2), nil, testAdoptEndpoint, adoption},
	{"adopt-old-layout", inRelease, 480, hosts(3, 1), nil, testAdoptOld, adoption},
	{"adopt-behind-haproxy", inRelease, 200, hosts(2, 1), nil, testAdoptBehindHAProxy, adoption},
	{"vm-cloud", inRelease, 1200, hosts(1, 1, "--vm", "1", "--cloud"), nil, testCloud, nil},
	{"vm-selinux", inRelease, 900, hosts(1, 1, "--vm", "1", "--selinux"), nil, testSELinux, hostChecks},
	{"cni-plugin", inRelease, 80, hosts(1, 0), nil, testNetworkPlugin, cniPlugins},
	{"vm-year", inRelease, 900, hosts(1, 0, "--vm", "1"), nil, testMachineYear, maintenance},
	{"vm-drill", inRelease, 360, hosts(3, 0, "--vm", "1"), nil, testDrillMachine, drilling},
	{"release-install", inRelease, 600, hosts(1, 0), nil, testRelease, packaging},
	{"first-release", inRelease, 360, hosts(3, 1).on("v1.36.3"), nil, testUpgradeOfQuorate, nil},
	{"second-release", inRelease, 180, hosts(1, 1), nil, testSecondRelease, nil},
	{"arm64", inRelease, 900, hosts(2, 1, "--etcd", "1").isolated("arm64"), nil, testARM, artifacts},

	// Before a release: other combinations of flavour, load balancer, network and version.
	{"kubeadm-rollback", inRelease, 300, outdatedKubeadm, outdatedKubeadm, testRollback, upgrading},
	{"kubeadm-upgrade", inRelease, 420, outdatedKubeadm, nil, testUpgrade, upgrading},
	{"kubeadm-upgrade-emulated", inRelease, 360, hosts(1, 0).kubeadm(), nil, testUpgradeEmulated, upgrading},
	{"kubeadm-builtin-lb", inRelease, 300, hosts(3, 1).kubeadm(), nil, testKubeadmBuiltin, balancing},
	{"kubeadm-lb-kinds", inRelease, 600, hosts(3, 1, "--load-balancers", "2").kubeadm(), nil, testKinds, balancing},
	{"kubeadm-recover-external", inRelease, 200, hosts(2, 0, "--etcd", "3").kubeadm(), nil, testRecoverExternal, recovering},
	{"kubeadm-etcd-only-member", inRelease, 240, hosts(2, 0, "--etcd", "1").kubeadm(), nil, testKubeadmWitness, nil},
	{"kubeadm-rotate", inRelease, 180, hosts(1, 0), nil, testRotateKubeadm, keyMaterial},
	{"kubeadm-drills", inRelease, 330, hosts(3, 1).kubeadm().then(forDrills).created(), nil, testDrillKubeadm, drilling},
	{"kubeadm-ipv6", inRelease, 300, ipv6.kubeadm(), nil, testNetworkIPv6, nil},
	{"kubeadm-routed-worker", inRelease, 240, routed.kubeadm(), nil, testNetworkSegments, nil},
	{"mixed-debian", inRelease, 150, hosts(3, 1, "--os", "debian:13,cp2=debian:11,cp3=debian:12,w1=debian:11"), nil, testSystems, hostChecks},
	{"kubeadm-mixed-debian", inRelease, 240, hosts(3, 1, "--os", "debian:12,cp1=debian:13").kubeadm(), nil, testSystems, hostChecks},
	{"adopt-behind-dead-haproxy", inRelease, 200, hosts(2, 1), nil, testAdoptBehindDeadHAProxy, adoption},
	{"adopt-mixed-debian", inRelease, 150, hosts(2, 1, "--os", "cp1=debian:11,cp2=debian:13"), nil, testSystemsAdopted, adoption},
	{"adopt-ipv6", inRelease, 300, hosts(3, 1, "--ip", "6"), nil, testNetworkAdopted, adoption},
	{"adopt-dual-stack", inRelease, 300, hosts(3, 1, "--ip", "dual"), nil, testNetworkAdopted, adoption},
	{"units-restore-new-hosts", inRelease, 240, hosts(2, 1), nil, testUnitsRestore, recovering},
	{"units-ipv6", inRelease, 240, hosts(4, 2, "--ip", "6"), nil, testNetworkUnits, handWritten},
	{"haproxy-ipv6", inRelease, 90, hosts(1, 1, "--ip", "6", "--etcd", "1", "--load-balancers", "2"), nil, testNetworkBalancers, balancing},
	{"haproxy-triple-failure", inRelease, 480, procedureLab, nil, testProcedureDHAProxy, balancing},
	{"vm-reboot", inRelease, 900, hosts(1, 1, "--vm", "2"), nil, testMachines, labs},
	{"vm-adopt", inRelease, 900, hosts(1, 1, "--vm", "2"), nil, testMachinesAdopted, adoption},
	{"nginx-inspect", inRelease, 90, nginxTwoWorkers, nginxTwoWorkers, testInspect, nil},
	{"nginx-change", inRelease, 160, nginxTwoWorkers, nil, testChange, nil},
	{"nginx-heal", inRelease, 90, nginxThreeNodes, nginxThreeNodes, testHeal, nil},
	{"nginx-recover", inRelease, 70, nginxThreeNodes, nginxThreeNodes, testRecover, nil},
	{"nginx-replace", inRelease, 60, nginxThreeNodes, nginxReplaced, testReplace, nil},
	{"nginx-resize", inRelease, 70, nginxReplaced, nil, testResize, nil},
	{"nginx-restore-killed", inRelease, 100, hosts(1, 0).nginx(), nil, testRestore, nil},
	{"nginx-recover-external", inRelease, 150, hosts(2, 0, "--etcd", "3").nginx(), nil, testRecoverExternal, nil},
	{"older-change", inRelease, 200, twoWorkers.on(older), nil, testChange, nil},
	{"older-kubeadm", inRelease, 330, hosts(3, 1).kubeadm().on(older), nil, testKubeadm, nil},
	{"older-kubeadm-convert", inRelease, 300, hosts(3, 2).on(older), nil, testConvert, nil},
	{"older-adopt-change", inRelease, 480, hosts(4, 2).on(older), nil, testAdoptChange, nil},

	// Before a release: upgrades over many versions. The first run compiles three minor versions of Kubernetes.
	{"seven-minors", inRelease, 3600, hosts(3, 2).isolated("far"), nil, testFarForgotten, upgrading},
	{"two-minors-single", inRelease, 600, hosts(1, 1).isolated("far"), nil, testFarLone, upgrading},
	{"removed-flags", inRelease, 60, hosts(1, 0).isolated("far"), nil, testFarLostFlags, upgrading},
	{"upgrade-newest", inRelease, 150, hosts(1, 0).isolated("far"), nil, testFarNewest, upgrading},
	{"kubeadm-upgrade-newest", inRelease, 240, hosts(1, 0).kubeadm().isolated("far"), nil, testFarNewest, upgrading},
	{"etcd-minor", inRelease, 240, hosts(3, 0).isolated("far"), nil, testFarEtcd, upgrading},
	{"etcd-minor-external", inRelease, 150, hosts(1, 0, "--etcd", "3").isolated("far"), nil, testEtcdMinorExternal, upgrading},
	{"etcd-minor-units", inRelease, 180, hosts(3, 1).isolated("far"), nil, testEtcdMinorUnits, upgrading},

	// Before a release: crash trials, drills and fuzzing at full size.
	{"create-killed-often", inRelease, 600, nil, nil, testKilled, nil},
	{"trials", inRelease, 1800, hosts(4, 1), nil, testTrials, nil},
	{"kubeadm-trials", inRelease, 3600, hosts(4, 1).kubeadm(), nil, testTrials, nil},
	{"drill-all", inRelease, 2700, drillable, nil, testDrillAll, drilling},
	{"drill-killed", inRelease, 1500, nil, nil, testDrillKilled, drilling},
	{"fuzz", inRelease, 1500, nil, nil, testFuzz, nil},

	// In benchmarks the processes that serve requests have CPU priority, and timeouts and failover times count.
	{"bench-upgrade", benchmark, 180, outdated, nil, testUpgrade, nil},
	{"bench-kubeadm-upgrade", benchmark, 480, outdatedKubeadm, nil, testUpgrade, nil},
	{"bench-haproxy", benchmark, 110, hosts(1, 1, "--load-balancers", "2"), nil, testHAProxy, nil},
	{"bench-lb-kinds", benchmark, 300, hosts(3, 1, "--load-balancers", "2"), nil, testKinds, nil},
	{"bench-drill-all", benchmark, 2700, drillable, nil, testDrillAll, nil},
	{"bench-drills", benchmark, 1000, drillable, nil, testDrillFigures, nil},
	{"bench-backup-disaster", benchmark, 420, withSpares(3), nil, testBackupDisaster, nil},
	{"bench-networks", benchmark, 600, nil, nil, testNetworkRatios, nil},
}
