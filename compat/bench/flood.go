package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// floodVariable makes this program run the flood that it describes. In the process that measures, the garbage of a
// flood would delay the other tenants whatever the server does.
const floodVariable = "KEELSON_BENCH_FLOOD"

// tenantAccess lets a tenant reach all members with its own certificate.
type tenantAccess struct {
	Endpoints     []string
	CA, Cert, Key string
}

func accessOf(t *target, tenant int) (tenantAccess, error) {
	files, err := t.server.TLS.ForUser(tenantName(tenant))
	access := tenantAccess{CA: files.CAFile, Cert: files.ClientCert, Key: files.ClientKey}
	for _, m := range t.members {
		access.Endpoints = append(access.Endpoints, m.ClientURL)
	}
	return access, err
}

func (a tenantAccess) connect() (*clientv3.Client, error) {
	config, err := transport.TLSInfo{TrustedCAFile: a.CA, CertFile: a.Cert, KeyFile: a.Key}.ClientConfig()
	if err != nil {
		return nil, err
	}
	return clientv3.New(clientv3.Config{Endpoints: a.Endpoints, TLS: config, DialTimeout: callTimeout, Logger: zap.NewNop()})
}

// flood updates and lists a tenant's objects as fast as the store allows, and repeats a failed request at once.
type flood struct {
	Access              tenantAccess
	Prefix              string
	Objects, ValueBytes int
}

// floodResult counts the requests that succeeded.
type floodResult struct{ Writes, Lists int64 }

func newFlood(t *target, tenant, objects int) (flood, error) {
	access, err := accessOf(t, tenant)
	f := flood{access, tenantPrefix(tenant), objects, len(t.value)}
	return f, errors.Join(err, t.loadFast(f.Prefix, objects))
}

// beside runs the flood in a child process for as long as `work` takes.
func (f flood) beside(work func()) (result floodResult, err error) {
	description, err := json.Marshal(f)
	if err != nil {
		return result, err
	}
	child := exec.Command("/proc/self/exe")
	child.Env, child.Stderr = append(os.Environ(), floodVariable+"="+string(description)), os.Stderr
	input, inputErr := child.StdinPipe()
	output, outputErr := child.StdoutPipe()
	if err := errors.Join(inputErr, outputErr, child.Start()); err != nil {
		return result, err
	}
	work()
	err = errors.Join(input.Close(), json.NewDecoder(output).Decode(&result), child.Wait())
	return result, err
}

// runFlood is the child process. It ends with its standard input.
func runFlood(description string) error {
	var f flood
	if err := json.Unmarshal([]byte(description), &f); err != nil {
		return err
	}
	client, err := f.Access.connect()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	var next, writes, lists atomic.Int64
	var group sync.WaitGroup
	repeat := func(workers int, succeeded *atomic.Int64, request func() clientv3.Op) {
		for range workers {
			group.Go(func() {
				for ctx.Err() == nil {
					if _, err := client.Do(ctx, request()); err == nil {
						succeeded.Add(1)
					}
				}
			})
		}
	}
	repeat(callers, &writes, func() clientv3.Op {
		key := objectKey(f.Prefix, int(next.Add(1))%f.Objects)
		return clientv3.OpPut(key, randomValue(key, f.ValueBytes))
	})
	repeat(listCallers, &lists, func() clientv3.Op { return clientv3.OpGet(f.Prefix, clientv3.WithPrefix()) })
	_, err = io.Copy(io.Discard, os.Stdin)
	cancel()
	group.Wait()
	return errors.Join(err, json.NewEncoder(os.Stdout).Encode(floodResult{writes.Load(), lists.Load()}))
}
