package nodes

import (
	"fmt"
	"testing"
	"time"

	"keelson/compat/harness"
	"keelson/compat/localkube"
	"keelson/compat/undo"
)

// undoRounds has an accident happen and be undone ten times, and once more with a command that is killed midway.
func undoRounds(s *sandbox, accident func(*undo.Cluster, undo.Round), options harness.Options, apiServerFlags ...string) {
	const rounds = 10
	options.Flags = append(options.Flags, "--backup-url="+localkube.Path("backups"))
	undoFlags := append(apiServerFlags, options.Flags...)
	store := harness.Start(s, options)
	s.ControllerLease = 8 * time.Second
	controlPlane := harness.MustValue(s.StartControlPlane(s.ctx, append([]string{"--etcd-servers=" + store.ClientURL}, apiServerFlags...)...))(s)
	harness.MustValue(controlPlane.StartNodes(s.ctx, 2, s.registry))(s)
	cluster := &undo.Cluster{T: s.T, Store: store, Flags: undoFlags, Shell: s.await, VolumeDir: localkube.SharedDir,
		Request: func(method, path, body string) ([]byte, error) {
			return controlPlane.Request(s.ctx, method, path, body)
		}}
	for number := range rounds + 1 {
		round := undo.Round{Name: fmt.Sprint("shop-", number), Killed: number == rounds}
		s.step(round.Name, func() { accident(cluster, round) })
		s.run("kubectl delete namespace --wait=false " + round.Name)
	}
}

func TestUndoOfANamespace(t *testing.T) {
	inSandbox(t, func(s *sandbox) { undoRounds(s, undo.DeletedNamespace, harness.Options{Kind: harness.Native}) })
}

func TestUndoOfADefinitionUnderBothEncryptions(t *testing.T) {
	inSandbox(t, func(s *sandbox) {
		storeKeys, apiKeys := localkube.Path("store-keys.yaml"), localkube.Path("api-keys.yaml")
		harness.Must(s, harness.WriteEncryptionConfig(storeKeys, "resources: ['*.*']", "store"))
		harness.Must(s, harness.WriteEncryptionConfig(apiKeys, "resources: ['*.*']", "api"))
		options := harness.Options{Kind: harness.Native, Flags: []string{"--encryption-config=" + storeKeys}}
		undoRounds(s, undo.DeletedDefinition, options, "--encryption-provider-config="+apiKeys)
	})
}

func TestUndoOfARolloutOnPostgres(t *testing.T) {
	inSandbox(t, func(s *sandbox) {
		database := harness.MustValue(harness.StartDatabase(s, harness.Postgres).CreateDatabase())(s)
		undoRounds(s, undo.BadRollout, harness.Options{Kind: harness.Postgres, Database: database})
	})
}

func TestUndoOfANamespaceThatWasCreatedAgain(t *testing.T) {
	inSandbox(t, func(s *sandbox) { undoRounds(s, undo.RecreatedNamespace, harness.Options{Kind: harness.Native}) })
}
