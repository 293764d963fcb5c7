package soak

// action is one fault, operator action or heavy request. When it returns, it has ended its fault.
type action struct {
	name    string
	applies func(plan) bool
	do      func(*round)
}

// restoreAction is the only one that stops the clients.
const restoreAction = "restore"

var actions = []action{
	{"kill", plan.durable, kill},
	{"kill-all", plan.durable, killAll},
	{"pause", plan.always, pause},
	{"partition", plan.cluster, partition},
	{"one-way-partition", plan.cluster, partitionOneWay},
	{"bad-network", plan.cluster, degradeNetwork},
	{"database-kill", plan.remote, killDatabase},
	{"database-pause", plan.remote, pauseDatabase},
	{"database-partition", plan.remote, partitionDatabase},
	{"cut-at-commit", plan.remote, cutAtCommit},
	{"dropped-connection", plan.remote, dropConnection},

	{"slow-sync", plan.localLog, slowSyncs},
	{"failed-sync", plan.native, failSync},
	{"hung-sync", plan.cluster, hangSyncs},
	{"failed-read", func(p plan) bool { return p.tinyCache && (p.native() || p.remote()) }, failRead},
	{"failing-reads", func(p plan) bool { return p.tinyCache && p.cluster() }, failReads},
	{"hung-read", func(p plan) bool { return p.tinyCache && p.cluster() }, hangReads},
	{"damage-running", plan.cluster, damageRunning},
	{"damage-stopped", plan.cluster, damageStopped},
	{"full-disk", func(p plan) bool { return p.tightVolume }, fillDisk},

	{"churn", plan.always, churn},
	{"overfill", plan.tightNative, overfill},
	{"list-everything", plan.always, listEverything},
	{"large-delete", plan.always, deleteUnderWatchers},
	{"cold-history", func(p plan) bool { return p.tinyCache }, watchColdHistory},
	{"flood", func(p plan) bool { return p.quotas }, flood},

	{"rolling-restart", plan.durable, restartAll},
	{"move-leader", plan.cluster, moveLeader},
	{"replace-member", plan.cluster, replaceMember},
	{"defragment", plan.durable, defragment},
	{"change-password", func(p plan) bool { return p.auth }, changePassword},
	{"rotate-keys", plan.reencrypts, rotateKeys},
	{restoreAction, func(p plan) bool { return p.backups && p.durable() }, restore},
}
