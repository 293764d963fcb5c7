package access

import (
	"fmt"
	"slices"
)

// rights is a set of properties of a caller.
type rights uint

const (
	noBadToken rights = 1 << iota // sends a valid token or none
	authenticated
	notStale // sends no token that is invalid or has an old auth revision
	read     // under /app/
	write    // under /app/
	tail     // may read and write /single, and everything from /tail/ on
	isReader // is the user "reader"
	rootRole

	nothing     rights = 0
	anyUser            = noBadToken | authenticated
	currentUser        = anyUser | notStale
	everything         = ^nothing
)

// row is one request of the permission matrix.
type row struct {
	needs   rights
	command string   // $PEER is the server's peer URL, $MEMBER its ID and $REVISION the current revision
	undo    []string // run by root after the command has succeeded
	// opaque means that a permitted caller's response depends on the server, so only success is compared.
	opaque bool
	// mayFail means that a permitted caller can get an error that has nothing to do with access control.
	mayFail bool
}

// nest wraps the fields of a transaction in `depth` transactions, each in this branch of the next.
func nest(depth int, branch, fields string) string {
	for range depth {
		fields = fmt.Sprintf("%s:{request_txn:{%s}}", branch, fields)
	}
	return "KV.Txn " + fields
}

// The rows on users and roles are last, because they make root's own token stale.
var matrixRows = slices.Concat(rangeRows(), writeRows(), leaseRows, concurrencyRows, serverRows, authRows)

// rangeRows reads each shape of range in each way.
func rangeRows() []row {
	all := []row{
		{needs: read, command: getKey + " serializable:true"},
		{needs: read, command: getKey + " count_only:true"},
		{needs: read, command: getKey + " revision:1000000", mayFail: true},
		{needs: read, command: `Watch.Watch create_request:{key:"/app/key" prev_kv:true watch_id:7}`},
		{needs: rootRole, command: `Watch.Watch create_request:{}`},
		{needs: nothing, command: "KV.Range", mayFail: true},
		{needs: notStale, command: "KV.Txn"},
	}
	for _, span := range []struct {
		needs rights
		keys  string
	}{
		{read, `key:"/app/key"`},
		{read, appRange},
		{rootRole, `key:"/app/" range_end:"/app0\0"`},
		{rootRole, `key:"/app/key" range_end:"\0"`},
		{rootRole, `key:"\0" range_end:"\0"`},
		{tail, `key:"/tail/x" range_end:"\0"`},
		{tail, `key:"/single"`},
		{rootRole, `key:"/single" range_end:"\0"`},
	} {
		for _, format := range []string{"KV.Range %s", "KV.RangeStream %s", "Watch.Watch create_request:{%s}",
			"KV.Txn compare:{%s}", nest(2, "success", "success:{request_range:{%s}}")} {
			all = append(all, row{needs: span.needs, command: fmt.Sprintf(format, span.keys)})
		}
	}
	return all
}

// writeRows makes each write alone, in a transaction, and nested in a branch that is not taken.
func writeRows() []row {
	all := []row{
		{needs: read | write, command: `KV.Txn compare:{key:"/app/key" target:MOD mod_revision:1}
			success:{request_put:{key:"/app/key"}} failure:{request_range:{key:"/app/key"}}`},
		{needs: rootRole, command: `KV.Txn success:{request_put:{key:"/app/key"}} success:{request_put:{key:"/secret/key"}}`},
	}
	add := func(needs rights, method, fields string) {
		operation := map[string]string{"KV.Put": "request_put", "KV.DeleteRange": "request_delete_range"}[method]
		txn := fmt.Sprintf("success:{%s:{%s}}", operation, fields)
		all = append(all, row{needs: needs, command: method + " " + fields, undo: []string{putKey}},
			row{needs: needs, command: "KV.Txn " + txn, undo: []string{putKey}},
			row{needs: needs, command: nest(2, "failure", txn)})
	}
	add(write, "KV.Put", `key:"/app/key" value:"new"`)
	add(read|write, "KV.Put", `key:"/app/key" prev_kv:true`)
	add(write, "KV.Put", `key:"/app/key" lease:1 ignore_value:true`)
	add(rootRole, "KV.Put", `key:"/app/key" lease:2`)
	add(write, "KV.DeleteRange", `key:"/app/key"`)
	add(read|write, "KV.DeleteRange", `key:"/app/k" range_end:"/app/l" prev_kv:true`)
	add(tail, "KV.DeleteRange", `key:"/tail/" range_end:"\0"`)
	add(rootRole, "KV.DeleteRange", `key:"/single" range_end:"\0"`)
	return all
}

var leaseRows = []row{
	{needs: anyUser, command: "Lease.LeaseGrant ID:4 TTL:3600", undo: []string{"Lease.LeaseRevoke ID:4"}},
	{needs: write, command: "Lease.LeaseRevoke ID:1", undo: appLease},
	{needs: rootRole, command: "Lease.LeaseRevoke ID:2", undo: secretLease},
	{needs: anyUser, command: "Lease.LeaseRevoke ID:3", undo: emptyLease},
	{needs: anyUser, command: "Lease.LeaseRevoke ID:99", mayFail: true},
	{needs: write, command: "Lease.LeaseKeepAlive ID:1"},
	{needs: rootRole, command: "Lease.LeaseKeepAlive ID:2"},
	{needs: anyUser, command: "Lease.LeaseKeepAlive ID:3"},
	{needs: anyUser, command: "Lease.LeaseKeepAlive ID:99"},
	{needs: read, command: "Lease.LeaseTimeToLive ID:1 keys:true"},
	{needs: rootRole, command: "Lease.LeaseTimeToLive ID:2 keys:true"},
	{needs: anyUser, command: "Lease.LeaseTimeToLive ID:2"},
	{needs: anyUser, command: "Lease.LeaseTimeToLive ID:99 keys:true"},
	{needs: rootRole, command: "Lease.LeaseLeases", opaque: true}, // needs read access to the keys of all leases
}

var concurrencyRows = []row{
	{needs: read | write, command: `Lock.Lock name:"/app/lock" lease:3`, undo: []string{`Lock.Unlock key:"/app/lock/3"`}},
	{needs: rootRole, command: `Lock.Lock name:"/app/lock" lease:2`, undo: []string{`Lock.Unlock key:"/app/lock/2"`}},
	{needs: write, command: `Lock.Unlock key:"/app/key"`, undo: []string{putKey}},
	{needs: read | write, command: `Election.Campaign name:"/app/vacant" lease:3 value:"v"`,
		undo: []string{`KV.DeleteRange key:"/app/vacant/3"`}},
	{needs: read | write, command: `Election.Proclaim leader:{name:"/app/election" key:"/app/election/3" rev:2 lease:3} value:"v"`,
		undo: []string{`KV.Put key:"/app/election/3" value:"leader"`}},
	{needs: read, command: `Election.Leader name:"/app/election"`},
	{needs: read, command: `Election.Observe name:"/app/election"`},
	{needs: read | write, command: `Election.Resign leader:{name:"/app/vacant" key:"/app/vacant/3" rev:2 lease:3}`},
}

var serverRows = []row{
	{needs: anyUser, command: "Cluster.MemberList", opaque: true},
	{needs: anyUser, command: "Cluster.MemberList linearizable:true", opaque: true},
	{needs: rootRole, command: `Cluster.MemberAdd peerURLs:"$PEER" isLearner:true`, opaque: true, mayFail: true},
	{needs: rootRole, command: "Cluster.MemberRemove ID:99999", opaque: true, mayFail: true},
	{needs: rootRole, command: `Cluster.MemberUpdate ID:$MEMBER peerURLs:"$PEER"`, opaque: true, mayFail: true},
	{needs: rootRole, command: "Cluster.MemberPromote ID:$MEMBER", opaque: true, mayFail: true},
	{needs: anyUser, command: "Maintenance.Alarm action:GET"},
	{needs: rootRole, command: "Maintenance.Alarm action:ACTIVATE alarm:CORRUPT memberID:$MEMBER", opaque: true,
		undo: []string{"Maintenance.Alarm action:DEACTIVATE alarm:CORRUPT memberID:$MEMBER"}},
	{needs: rootRole, command: "Maintenance.Alarm action:DEACTIVATE alarm:NOSPACE memberID:$MEMBER"},
	{needs: anyUser, command: "Maintenance.Status", opaque: true},
	{needs: rootRole, command: "Maintenance.Defragment"},
	{needs: rootRole, command: "Maintenance.Hash", opaque: true},
	{needs: rootRole, command: "Maintenance.HashKV"},
	{needs: rootRole, command: "Maintenance.Snapshot", opaque: true},
	{needs: rootRole, command: "Maintenance.MoveLeader targetID:$MEMBER"},
	{needs: rootRole, command: `Maintenance.Downgrade action:VALIDATE version:"3.6"`, opaque: true, mayFail: true},
	{needs: rootRole, command: "KV.Compact revision:$REVISION physical:true"},
	{needs: nothing, command: "Health.Check"},
	{needs: nothing, command: "Health.List"},
	{needs: nothing, command: "Health.Watch"},
	{needs: rootRole, command: "Encryption.Status", mayFail: true},
	{needs: rootRole, command: "Encryption.Verify", mayFail: true},
	{needs: rootRole, command: "Encryption.Rotate", mayFail: true},
	{needs: rootRole, command: "Backup.Now", mayFail: true}, // there is no --backup-url
	{needs: rootRole, command: "Diagnostics.Inspect keys:1"},
	{needs: rootRole, command: "Diagnostics.Doctor"},
	{needs: rootRole, command: "Diagnostics.Quotas"},
}

var authRows = []row{
	{needs: noBadToken, command: "Auth.AuthStatus"},
	{needs: nothing, command: loginCommand("reader", passwordOf("reader")), opaque: true},
	{needs: nothing, command: loginCommand("reader", "wrong"), mayFail: true},
	{needs: isReader, command: `Auth.UserGet name:"reader"`},
	{needs: isReader, command: `Auth.RoleGet role:"reader"`},
	{needs: rootRole, command: fmt.Sprintf(`Auth.UserChangePassword name:"reader" password:%q`, passwordOf("reader"))},
	{needs: rootRole, command: `Auth.UserAdd name:"new" password:"p"`},
	{needs: rootRole, command: `Auth.RoleAdd name:"new"`},
	{needs: rootRole, command: `Auth.RoleGrantPermission name:"new" perm:{permType:READWRITE key:"a" range_end:"\0"}`},
	{needs: rootRole, command: `Auth.UserGrantRole user:"new" role:"new"`},
	{needs: rootRole, command: `Auth.UserGet name:"new"`},
	{needs: rootRole, command: `Auth.RoleGet role:"new"`},
	{needs: rootRole, command: "Auth.UserList"},
	{needs: rootRole, command: "Auth.RoleList"},
	{needs: rootRole, command: `Auth.UserRevokeRole name:"new" role:"new"`},
	{needs: rootRole, command: `Auth.RoleRevokePermission role:"new" key:"a" range_end:"\0"`},
	{needs: rootRole, command: `Auth.RoleDelete role:"new"`},
	{needs: rootRole, command: `Auth.UserDelete name:"new"`},
	{needs: rootRole, command: `Auth.UserDelete name:"root"`, mayFail: true},
	{needs: rootRole, command: "Auth.AuthEnable"},
	{needs: rootRole, command: "Auth.AuthDisable", undo: []string{"Auth.AuthEnable"}},
}
