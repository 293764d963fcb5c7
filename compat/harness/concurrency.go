package harness

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
)

// Concurrency is a client of the Lock and Election services. etcd's generated one is part of its server
// module, which the tests do not depend on.
type Concurrency struct{ Conn grpc.ClientConnInterface }

// tagged makes a struct a Protobuf message, which the library encodes by its field tags.
type tagged struct{}

func (tagged) Reset()         {}
func (tagged) String() string { return "message" }
func (tagged) ProtoMessage()  {}

// nameRequest has the wire format of the Lock, Unlock, Campaign and Leader requests.
type nameRequest struct {
	tagged
	Name  []byte `protobuf:"bytes,1,opt,name=name,proto3"`
	Lease int64  `protobuf:"varint,2,opt,name=lease,proto3"`
	Value []byte `protobuf:"bytes,3,opt,name=value,proto3"`
}

// leaderKeyRequest has the wire format of the Proclaim and Resign requests.
type leaderKeyRequest struct {
	tagged
	Leader *LeaderKey `protobuf:"bytes,1,opt,name=leader,proto3"`
	Value  []byte     `protobuf:"bytes,2,opt,name=value,proto3"`
}

// LeaderKey identifies the winner of an election.
type LeaderKey struct {
	tagged
	Name  []byte `protobuf:"bytes,1,opt,name=name,proto3"`
	Key   []byte `protobuf:"bytes,2,opt,name=key,proto3"`
	Rev   int64  `protobuf:"varint,3,opt,name=rev,proto3"`
	Lease int64  `protobuf:"varint,4,opt,name=lease,proto3"`
}

// HeaderResponse is the response of Unlock, Proclaim and Resign.
type HeaderResponse struct {
	tagged
	Header *pb.ResponseHeader `protobuf:"bytes,1,opt,name=header,proto3"`
}

// LockResponse is the response of Lock.
type LockResponse struct {
	tagged
	Header *pb.ResponseHeader `protobuf:"bytes,1,opt,name=header,proto3"`
	Key    []byte             `protobuf:"bytes,2,opt,name=key,proto3"`
}

// CampaignResponse is the response of Campaign.
type CampaignResponse struct {
	tagged
	Header *pb.ResponseHeader `protobuf:"bytes,1,opt,name=header,proto3"`
	Leader *LeaderKey         `protobuf:"bytes,2,opt,name=leader,proto3"`
}

// LeaderResponse is the response of Leader and Observe.
type LeaderResponse struct {
	tagged
	Header *pb.ResponseHeader `protobuf:"bytes,1,opt,name=header,proto3"`
	Kv     *mvccpb.KeyValue   `protobuf:"bytes,2,opt,name=kv,proto3"`
}

const lockService, electionService = "/v3lockpb.Lock/", "/v3electionpb.Election/"

func invoke[Response any](ctx context.Context, c Concurrency, method string, request any) (*Response, error) {
	response := new(Response)
	if err := c.Conn.Invoke(ctx, method, request, response); err != nil {
		return nil, err
	}
	return response, nil
}

// Lock waits until the lease holds the lock.
func (c Concurrency) Lock(ctx context.Context, name string, lease int64) (*LockResponse, error) {
	return invoke[LockResponse](ctx, c, lockService+"Lock", &nameRequest{Name: []byte(name), Lease: lease})
}

// Unlock releases the key that Lock returned.
func (c Concurrency) Unlock(ctx context.Context, key []byte) (*HeaderResponse, error) {
	return invoke[HeaderResponse](ctx, c, lockService+"Unlock", &nameRequest{Name: key})
}

// Campaign waits until the lease is the leader.
func (c Concurrency) Campaign(ctx context.Context, name string, lease int64, value string) (*CampaignResponse, error) {
	request := &nameRequest{Name: []byte(name), Lease: lease, Value: []byte(value)}
	return invoke[CampaignResponse](ctx, c, electionService+"Campaign", request)
}

// Proclaim changes the leader's value.
func (c Concurrency) Proclaim(ctx context.Context, leader *LeaderKey, value string) (*HeaderResponse, error) {
	return invoke[HeaderResponse](ctx, c, electionService+"Proclaim", &leaderKeyRequest{Leader: leader, Value: []byte(value)})
}

// Resign gives up the leadership.
func (c Concurrency) Resign(ctx context.Context, leader *LeaderKey) (*HeaderResponse, error) {
	return invoke[HeaderResponse](ctx, c, electionService+"Resign", &leaderKeyRequest{Leader: leader})
}

// Leader returns the current leader.
func (c Concurrency) Leader(ctx context.Context, name string) (*LeaderResponse, error) {
	return invoke[LeaderResponse](ctx, c, electionService+"Leader", &nameRequest{Name: []byte(name)})
}

// Observe streams the leader's values until the context ends.
func (c Concurrency) Observe(ctx context.Context, name string) (grpc.ServerStreamingClient[LeaderResponse], error) {
	stream, err := c.Conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, electionService+"Observe")
	if err == nil {
		err = stream.SendMsg(&nameRequest{Name: []byte(name)})
	}
	if err != nil {
		return nil, err
	}
	return &grpc.GenericClientStream[nameRequest, LeaderResponse]{ClientStream: stream}, stream.CloseSend()
}
