package access

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	reflection "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/reflect/protoreflect"

	"keelson/compat/harness"
)

// caller is one column of the permission matrix.
type caller struct {
	name     string
	has      rights
	refusals []string // the errors that it may get where it lacks a right
	connect  func(f *fixture, transport string) client
}

func callers(tokens tokenType) []caller {
	user := func(name string) func(*fixture, string) client {
		return func(f *fixture, _ string) client { return f.login(name) }
	}
	// The user logs in with the role "owner", and root then runs the command on that user.
	formerOwner := func(prefix, command string) func(*fixture, string) client {
		return func(f *fixture, transport string) client {
			name := prefix + "-" + transport
			f.admin.run(addUser(name, "owner")...)
			c := f.login(name)
			f.admin.run(fmt.Sprintf("%s name:%q", command, name))
			return c
		}
	}
	deleted := caller{"deleted user", nothing, []string{invalidToken}, formerOwner("deleted", "Auth.UserDelete")}
	revoked := caller{"revoked role", currentUser, []string{denied}, formerOwner("revoked", `Auth.UserRevokeRole role:"owner"`)}
	if tokens == "jwt" { // a JWT stays valid, but its auth revision is too old for any key
		deleted.has, deleted.refusals = anyUser, []string{oldRevision, userNotFound}
		revoked.has, revoked.refusals = anyUser, []string{oldRevision, denied}
	}
	return []caller{
		{"anonymous", noBadToken | notStale, []string{userEmpty}, func(f *fixture, _ string) client { return f.anonymous }},
		{"reader", currentUser | read | isReader, []string{denied}, user("reader")},
		{"writer", currentUser | write, []string{denied}, user("writer")},
		{"reader and writer", currentUser | read | write, []string{denied}, user("owner")},
		{"wrong range", currentUser | tail, []string{denied}, user("outsider")},
		deleted,
		revoked,
		{"certificate user", currentUser | read | write, []string{denied},
			func(f *fixture, _ string) client { return f.certificate("owner") }},
		{"certificate of no user", currentUser, []string{denied, userNotFound},
			func(f *fixture, _ string) client { return f.certificate("stranger") }},
		{"root", everything, nil, user("root")}, // last, so that its HashKV covers what the others did
	}
}

// cell is the outcome of one request by one caller, without what differs between any two servers.
type cell struct{ name, outcome string }

// TestPermissionMatrix checks every cell twice: against the rights that the row needs, and against etcd's response.
//
//keelson:ci etcd
func TestPermissionMatrix(t *testing.T) {
	forEachTokenType(t, func(t *testing.T, tokens tokenType) {
		compareWithEtcd(t, tokens, time.Hour, callers(tokens))
	})
}

// This column has its own servers, because the TTL applies to all tokens.
func TestPermissionMatrixWithExpiredToken(t *testing.T) {
	expired := caller{"expired token", nothing, []string{invalidToken}, func(f *fixture, _ string) client {
		if f.expired.token == "" {
			f.expired = f.login("root").awaitExpiry()
		}
		return f.expired
	}}
	forEachTokenType(t, func(t *testing.T, tokens tokenType) {
		compareWithEtcd(t, tokens, time.Second, []caller{expired})
	})
}

func compareWithEtcd(t *testing.T, tokens tokenType, ttl time.Duration, columns []caller) {
	flag, kinds := tokens.flag(t, ttl), harness.Backends
	if tokens == "jwt" { // unlike a simple token, a JWT does not pass through the backend
		kinds = harness.Turn(t, harness.Seed(t), harness.Backends...)
	}
	want := runMatrix(newFixture(t, harness.Etcd, flag), columns)
	t.Logf("%d cells", len(want))
	forEach(t, kinds, func(t *testing.T, kind harness.Kind) {
		differences := 0
		for i, got := range runMatrix(newFixture(t, kind, flag), columns) {
			if got == want[i] {
				continue
			}
			t.Errorf("%s\n  etcd    %s\n  keelson %s", got.name, want[i].outcome, got.outcome)
			if differences++; differences == 50 {
				t.Fatal("too many differences")
			}
		}
	})
}

func runMatrix(f *fixture, columns []caller) (cells []cell) {
	defer f.Kill()
	for _, who := range columns {
		for _, transport := range []string{"grpc", "gateway"} {
			cells = append(cells, runColumn(f, who, transport)...)
		}
	}
	return cells
}

func runColumn(f *fixture, who caller, transport string) (cells []cell) {
	c := who.connect(f, transport)
	state := f.admin.run(putKey)
	expand := strings.NewReplacer("$PEER", f.PeerURL, "$MEMBER", state.field("header.member_id").String(),
		"$REVISION", state.field("header.revision").String()).Replace
	for _, r := range matrixRows {
		keelsonOnly := methods[methodName(r.command)].ParentFile().Package() == "keelson"
		if keelsonOnly && f.Kind == harness.Etcd {
			continue
		}
		record := func(via string, got result) {
			name := fmt.Sprintf("%s, %s: %s", who.name, via, r.command)
			if transport == "gateway" && c.url == f.ClientURL { // the gateway rejects certificates with a common name
				expectEqual(f.t, name, got.httpStatus, http.StatusBadRequest)
			} else if !r.accepts(who, got.err) {
				f.t.Errorf("%s: unexpected result %q from %s", name, got.err, f.Kind)
			}
			if !keelsonOnly {
				cells = append(cells, cell{name, r.describe(who, got)})
			}
			if got.err == success {
				for _, command := range r.undo {
					f.admin.run(expand(command))
				}
			}
		}
		if transport == "grpc" {
			record(transport, c.call(expand(r.command)))
			continue
		}
		for _, route := range routes[methodName(r.command)] {
			record(route, c.post(route, expand(r.command)))
		}
	}
	return cells
}

func (r row) permits(who caller) bool { return who.has&r.needs == r.needs }

// accepts reports whether the caller's rights explain this error, or its absence.
func (r row) accepts(who caller, err string) bool {
	// Lock, Election and a few other RPCs of etcd report the usual messages with another code or prefix.
	matches := func(refusal string) bool {
		_, message, _ := strings.Cut(refusal, "etcdserver")
		return strings.HasSuffix(err, message)
	}
	if !r.permits(who) {
		return slices.ContainsFunc(who.refusals, matches) || err == noResponse && methodName(r.command) == "Election.Observe"
	}
	refused := slices.ContainsFunc([]string{userEmpty, denied, invalidToken, oldRevision, userNotFound}, matches)
	return err == success || r.mayFail && !refused && !strings.HasPrefix(err, "Unimplemented")
}

func (r row) describe(who caller, got result) string {
	if r.opaque && r.permits(who) {
		return "permitted"
	}
	text := fmt.Sprintf("HTTP %d, error %q", got.httpStatus, got.err)
	if got.response == nil {
		return text
	}
	normalize(got.response)
	return text + ", " + prototext.MarshalOptions{}.Format(got.response)
}

func normalize(message protoreflect.Message) {
	for field, value := range message.Range {
		switch name := field.Name(); {
		case name == "cluster_id" || name == "member_id" || name == "raft_term":
			message.Set(field, protoreflect.ValueOfUint64(1))
		case name == "TTL":
			message.Set(field, protoreflect.ValueOfInt64(min(value.Int(), 1)))
		case field.Message() != nil && field.Cardinality() != protoreflect.Repeated:
			normalize(value.Message())
		}
	}
}

// TestMatrixIsComplete fails if etcd or Keelson has an RPC without a row, or without its gateway routes.
//
//keelson:ci
func TestMatrixIsComplete(t *testing.T) {
	t.Parallel()
	for _, method := range methodsIn((&pb.RangeRequest{}).ProtoReflect().Descriptor().ParentFile()) {
		if methods[shortName(method)] == nil {
			t.Errorf("api/proto lacks etcd's %s", method.FullName())
		}
	}
	services := map[string]bool{}
	for name, method := range methods {
		services[string(method.Parent().FullName())] = true
		if !slices.ContainsFunc(matrixRows, func(r row) bool { return methodName(r.command) == name }) {
			t.Errorf("%s has no row", name)
		}
		grpcOnly := name == "KV.RangeStream" || method.Parent().Name() == "Health" || method.ParentFile().Package() == "keelson"
		expectEqual(t, name+" has no route", routes[name] == nil, grpcOnly)
	}

	info, err := reflection.NewServerReflectionClient(newFixture(t, harness.Memory).admin.conn).ServerReflectionInfo(timeoutContext(t))
	harness.Must(t, err)
	harness.Must(t, info.Send(&reflection.ServerReflectionRequest{MessageRequest: &reflection.ServerReflectionRequest_ListServices{}}))
	response, err := info.Recv()
	harness.Must(t, err)
	for _, service := range response.GetListServicesResponse().GetService() {
		if !services[service.Name] && !strings.HasPrefix(service.Name, "grpc.reflection.") {
			t.Errorf("the server offers %s, which has no rows", service.Name)
		}
		delete(services, service.Name)
	}
	if len(services) > 0 {
		t.Errorf("the server does not list %v", services)
	}
}
