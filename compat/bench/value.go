package main

import (
	"encoding/binary"
	"hash/crc32"
	"math/rand/v2"
	"time"
)

// A value is the time at which it was made, random bytes, and a checksum of the key and of both. So values neither
// compress nor repeat, and a reader can check one without a copy of it.
const (
	stampBytes    = 8
	checksumBytes = 4
	minValueBytes = 32
)

var (
	programStart = time.Now()
	castagnoli   = crc32.MakeTable(crc32.Castagnoli)
)

func randomValue(key string, size int) string {
	value := make([]byte, 0, size+8)
	value = binary.LittleEndian.AppendUint64(value, uint64(time.Since(programStart)))
	random := rand.NewPCG(rand.Uint64(), rand.Uint64())
	for len(value) < size-checksumBytes {
		value = binary.LittleEndian.AppendUint64(value, random.Uint64())
	}
	value = value[:size-checksumBytes]
	return string(binary.LittleEndian.AppendUint32(value, checksum([]byte(key), value)))
}

func checksum(key, body []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, body)
}

// intact tells whether randomValue made this value for this key.
func intact(key, value []byte) bool {
	body := len(value) - checksumBytes
	return body >= stampBytes && binary.LittleEndian.Uint32(value[body:]) == checksum(key, value[:body])
}

// age is the time since an intact value was made.
func age(value []byte) time.Duration {
	return time.Since(programStart) - time.Duration(binary.LittleEndian.Uint64(value))
}
