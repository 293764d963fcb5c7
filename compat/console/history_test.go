package console

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"keelson/compat/harness"
)

func TestHistoryIsThatOfTheCommand(t *testing.T) {
	t.Parallel()
	keys := filepath.Join(t.TempDir(), "keys.yaml")
	harness.Must(t, harness.WriteEncryptionConfig(keys, "resources: ['*.*']", "key"))
	for source, flags := range map[string][]string{
		"this member's history": nil,
		"the backup":            {"--backup-url=" + t.TempDir(), "--encryption-config=" + keys},
	} {
		server, v := start(t, harness.Options{Kind: harness.Native, Flags: append([]string{"--backup-archive-interval=100ms"}, flags...)})
		harness.Await(t, source, func() bool { return get[changes](v, "history").Source == source })
		client := harness.Connect(t, server)
		const key = "/registry/example.com/widgets/shop/a"
		for _, rest := range []string{`"spec":1`, `"spec":1,"status":1`, `"spec":"` + canary + `"`} {
			put(t, client, key, `{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"uid":"a"},`+rest+`}`)
		}
		last := harness.MustValue(client.Delete(t.Context(), key))(t).Header.Revision
		harness.Await(t, "the last change", func() bool { return get[changes](v, "history").LastRevision >= last })

		var printed changes
		command := exec.Command(server.Binary, slices.Concat([]string{"history", "--output=json"}, flags, []string{"--endpoints=" + server.ClientURL})...)
		harness.Must(t, json.Unmarshal(harness.MustValue(command.Output())(t), &printed))
		slices.Reverse(printed.Changes)
		if shown := get[changes](v, "history", "namespace", "shop").Changes; len(shown) != 3 || !slices.Equal(shown, printed.Changes) {
			t.Errorf("from %s, the console shows\n%v, and the command\n%v", source, shown, printed.Changes)
		}
		if body := v.expect(200, "GET", "/api/history?all=1", "").body; strings.Contains(body, canary) {
			t.Errorf("a value is sent: %s", body)
		}
	}
}
