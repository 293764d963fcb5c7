// Package adopt has etcd and Keelson take turns on one data directory: what the one leaves, by a clean stop or a
// kill, the other simply starts on, with every key, revision and lease there.
package adopt

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"keelson/compat/harness"
)

const (
	limit    = 60 * time.Second // the longest time that a call may take on a starved machine
	longTTL  = 3600
	mostKeys = 40
)

// write is what one client was told of a change of one key.
type write struct {
	key, value string // "" is a deletion
	revision   int64
}

// fingerprint is a state by its revision.
type fingerprint struct {
	revision, compacted int64
	hash                uint32
}

// story is what the clients of one directory know, whichever program serves it.
type story struct {
	random    *rand.Rand
	writes    []write
	leases    map[int64]bool // whether a key was put with it
	compacted int64
	whole     fingerprint // of the last moment at which nothing was written
	alarmed   bool
	serves    harness.Kind
}

func newStory(seed uint64) *story {
	return &story{random: rand.New(rand.NewPCG(seed, 7)), leases: map[int64]bool{}}
}

// load writes until `operations` are done or the server is gone, which is no error once `dying` says so.
func (s *story) load(client *clientv3.Client, operations int) error {
	for range operations {
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		err := s.operation(ctx, client)
		cancel()
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *story) key() string { return fmt.Sprintf("/registry/k%02d", s.random.IntN(mostKeys)) }

func (s *story) value() string {
	return strings.Repeat(string(rune('a'+s.random.IntN(26))), 1+s.random.IntN(900))
}

func (s *story) operation(ctx context.Context, client *clientv3.Client) error {
	switch choice := s.random.IntN(40); {
	case choice == 0:
		return s.lease(ctx, client)
	case choice == 1:
		return s.compact(ctx, client)
	case choice == 2 && s.serves == harness.Etcd: // it puts the question into its log
		_, err := client.AuthStatus(ctx)
		return err
	case choice < 8:
		key := s.key()
		answer, err := client.Delete(ctx, key)
		if err == nil && answer.Deleted > 0 {
			s.writes = append(s.writes, write{key, "", answer.Header.Revision})
		}
		return err
	case choice < 12:
		one, two, value := s.key(), "/registry/pair", s.value()
		answer, err := client.Txn(ctx).If(clientv3.Compare(clientv3.Version(one), ">", -1)).
			Then(clientv3.OpPut(one, value), clientv3.OpPut(two, value)).Commit()
		if err == nil {
			s.writes = append(s.writes, write{one, value, answer.Header.Revision}, write{two, value, answer.Header.Revision})
		}
		return err
	}
	if len(s.leases) == 0 {
		return s.put(client)
	}
	key, value := s.key(), s.value()
	var options []clientv3.OpOption
	for id := range s.leases {
		if s.random.IntN(4) == 0 {
			options = append(options, clientv3.WithLease(clientv3.LeaseID(id)))
			s.leases[id] = true
		}
		break
	}
	answer, err := client.Put(ctx, key, value, options...)
	if err == nil {
		s.writes = append(s.writes, write{key, value, answer.Header.Revision})
	}
	return err
}

// put writes one key and nothing else.
func (s *story) put(client *clientv3.Client) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	key, value := s.key(), s.value()
	answer, err := client.Put(ctx, key, value)
	if err == nil {
		s.writes = append(s.writes, write{key, value, answer.Header.Revision})
	}
	return err
}

// defragment has the whole state written anew.
func defragment(server *harness.Server, client *clientv3.Client) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	_, err := client.Defragment(ctx, server.ClientURL)
	return err
}

func (s *story) lease(ctx context.Context, client *clientv3.Client) error {
	answer, err := client.Grant(ctx, longTTL+s.random.Int64N(100))
	if err == nil {
		s.leases[int64(answer.ID)] = false
	}
	return err
}

func (s *story) compact(ctx context.Context, client *clientv3.Client) error {
	if len(s.writes) == 0 {
		return nil
	}
	revision := s.writes[len(s.writes)-1].revision - 20
	if revision <= s.compacted {
		return nil
	}
	_, err := client.Compact(ctx, revision)
	if err == nil {
		s.compacted = revision
	}
	return err
}

// rest notes the state while nothing is written.
func (s *story) rest(server *harness.Server) error {
	found, err := take(server, 0)
	s.whole = found
	return err
}

func take(server *harness.Server, revision int64) (fingerprint, error) {
	conn, err := server.Dial()
	if err != nil {
		return fingerprint{}, err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	answer, err := pb.NewMaintenanceClient(conn).HashKV(ctx, &pb.HashKVRequest{Revision: revision})
	if err != nil {
		return fingerprint{}, err
	}
	return fingerprint{answer.HashRevision, answer.CompactRevision, answer.Hash}, nil
}

// check holds what a program has found in the directory against all that clients were told before.
func (s *story) check(server *harness.Server, client *clientv3.Client) error {
	now, err := take(server, s.whole.revision)
	if err != nil {
		return fmt.Errorf("HashKV: %w", err)
	}
	if s.whole.revision > 0 && now.compacted == s.whole.compacted && now != s.whole {
		return fmt.Errorf("the state is %+v, expected %+v", now, s.whole)
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	err = server.ReadCold(func() error { return s.checkWrites(ctx, client, max(s.compacted, now.compacted)) })
	return errors.Join(err, s.checkLeases(ctx, client), s.checkAlarm(ctx, client))
}

func (s *story) checkWrites(ctx context.Context, client *clientv3.Client, compacted int64) error {
	for _, w := range s.writes[max(0, len(s.writes)-150):] {
		if w.revision < compacted {
			continue
		}
		answer, err := client.Get(ctx, w.key, clientv3.WithRev(w.revision))
		if err != nil {
			return fmt.Errorf("%s at revision %d: %w", w.key, w.revision, err)
		}
		switch {
		case w.value == "" && len(answer.Kvs) == 0:
		case w.value != "" && len(answer.Kvs) == 1 && string(answer.Kvs[0].Value) == w.value &&
			answer.Kvs[0].ModRevision == w.revision:
		default:
			return fmt.Errorf("revision %d of %s is not what was acknowledged: %v", w.revision, w.key, answer.Kvs)
		}
	}
	return nil
}

func (s *story) checkLeases(ctx context.Context, client *clientv3.Client) error {
	for id := range s.leases {
		answer, err := client.TimeToLive(ctx, clientv3.LeaseID(id), clientv3.WithAttachedKeys())
		if err != nil {
			return err
		}
		if answer.TTL <= longTTL/2 || answer.GrantedTTL < longTTL {
			return fmt.Errorf("lease %x has %d of %d s left", id, answer.TTL, answer.GrantedTTL)
		}
		for _, key := range answer.Keys {
			found, err := client.Get(ctx, string(key))
			if err != nil || len(found.Kvs) != 1 || found.Kvs[0].Lease != id {
				return fmt.Errorf("lease %x has the key %s: %v, %w", id, key, found, err)
			}
		}
	}
	return nil
}

// checkAlarm also takes the alarm back, for nothing can be written under it.
func (s *story) checkAlarm(ctx context.Context, client *clientv3.Client) error {
	answer, err := client.AlarmList(ctx)
	if err != nil {
		return err
	}
	if (len(answer.Alarms) == 1) != s.alarmed {
		return fmt.Errorf("alarms are %v, expected one: %v", answer.Alarms, s.alarmed)
	}
	if s.alarmed {
		_, err = client.AlarmDisarm(ctx, (*clientv3.AlarmMember)(answer.Alarms[0]))
		s.alarmed = false
	}
	return err
}

// alarm raises the alarm that a full database would raise.
func (s *story) alarm(server *harness.Server) error {
	conn, err := server.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	client := pb.NewMaintenanceClient(conn)
	status, err := client.Status(ctx, &pb.StatusRequest{})
	if err != nil {
		return err
	}
	_, err = client.Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: status.Header.MemberId,
		Alarm: pb.AlarmType_NOSPACE})
	s.alarmed = err == nil
	return err
}
