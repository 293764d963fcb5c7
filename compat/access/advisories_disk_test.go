package access

// Regression tests for etcd's advisories on the data directory. Each comment describes the flaw that etcd had.

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"keelson/compat/harness"
)

// withFrameInWAL returns a killed server that had one key, with another frame at the end of its WAL.
// `frame` receives the checksum of the last record.
func withFrameInWAL(t *testing.T, frame func(crc uint32) []byte) *harness.Server {
	server, c := start(t, harness.Options{Kind: harness.Native})
	c.run(putKey)
	server.Kill()
	file, err := os.OpenFile(filepath.Join(server.DataDir, "member/wal/0000000000000000-0000000000000000.wal"), os.O_RDWR, 0)
	harness.Must(t, err)
	defer file.Close()
	wal, err := io.ReadAll(io.LimitReader(file, 1<<20))
	harness.Must(t, err)
	// A frame is an 8-byte length and a record, padded to 8 bytes. A record starts with its type and checksum.
	end, crc := 0, uint64(0)
	for end < len(wal) && binary.LittleEndian.Uint32(wal[end:]) != 0 {
		crc, _ = protowire.ConsumeVarint(wal[end+8+3:])
		end += 8 + int(binary.LittleEndian.Uint32(wal[end:])+7)&^7
	}
	_, err = file.WriteAt(frame(uint32(crc)), int64(end))
	harness.Must(t, err)
	return server
}

// The length of a WAL frame decided how much memory the reader allocated.
func TestCVE_2020_15106_HugeWALFrame(t *testing.T) {
	t.Parallel()
	server := withFrameInWAL(t, func(uint32) []byte { return binary.LittleEndian.AppendUint64(nil, 1<<55) })
	harness.Must(t, server.Start()) // it counts as a torn write
	expectEqual(t, "keys", dial(t, server.ClientURL, nil).run(getKey).field("count").Int(), 1)
}

// A WAL entry with an index beyond the end of the log caused a panic.
func TestCVE_2020_15112_WALEntryIndex(t *testing.T) {
	t.Parallel()
	const entryRecord, dataField, term, index = 2, 3, 2, 123456789
	server := withFrameInWAL(t, func(crc uint32) []byte {
		entry := varintFields(0, term, index)
		crc = crc32.Update(crc, crc32.MakeTable(crc32.Castagnoli), entry)
		record := appendField(varintFields(entryRecord, uint64(crc)), dataField, entry)
		length := uint64(len(record))
		padding := -length % 8
		if padding != 0 {
			length |= (0x80 | padding) << 56
		}
		return append(append(binary.LittleEndian.AppendUint64(nil, length), record...), make([]byte, padding)...)
	})
	failure := fmt.Sprint(server.Start())
	expectText(t, failure, "exit status 1")
	expectText(t, failure, "gap in the entry indexes")
}

// The permissions of an existing data directory were not checked.
func TestCVE_2020_15113_DirectoryPermissions(t *testing.T) {
	forEach(t, []harness.Kind{harness.Native, harness.SQLite}, func(t *testing.T, kind harness.Kind) {
		server := prepare(t, harness.Options{Kind: kind, Before: []string{"sh", "-c", `umask 0; exec "$@"`, "sh"}})
		server.Flags = append(server.Flags, "--auto-tls", "--listen-client-urls="+freeURL(t, "https"))
		harness.Must(t, server.Start())
		harness.Must(t, server.Stop())
		harness.Must(t, filepath.Walk(server.DataDir, func(path string, info fs.FileInfo, err error) error {
			if err == nil && info.IsDir() {
				expectEqual(t, path, info.Mode().Perm().String(), "-rwx------")
			}
			return err
		}))
		harness.Must(t, os.Chmod(server.DataDir, 0o777))
		harness.Must(t, server.Start())
		expectText(t, server.Log(), "check file permission")
	})
}
