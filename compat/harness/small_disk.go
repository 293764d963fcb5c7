package harness

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// UseSmallDisk puts the data directory on a tmpfs of `size` bytes in the server's own mount namespace. Call it before
// Start. The data is lost when the process ends.
func (s *Server) UseSmallDisk(size int64) {
	s.Before = []string{"unshare", "--mount"}
	if os.Geteuid() != 0 {
		s.Before = append(s.Before, "--map-root-user")
	}
	script := fmt.Sprintf(`mkdir -p "$0"; mount -t tmpfs -o mode=700,size=%d tmpfs "$0"; exec "$@"`, size)
	s.Before = append(s.Before, "sh", "-ec", script, s.DataDir)
	s.smallDisk = true
}

func (s *Server) fillerPath() string {
	return fmt.Sprintf("/proc/%d/root%s/filler", s.Pid(), s.DataDir)
}

// FillDisk takes all free space on the running server's small disk.
func (s *Server) FillDisk() error {
	if !s.smallDisk {
		return errors.New("harness: FillDisk requires UseSmallDisk")
	}
	file, err := os.OpenFile(s.fillerPath(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	return WriteUntilFull(file)
}

// WriteUntilFull extends the file until its disk has no free space.
func WriteUntilFull(file *os.File) error {
	var err error
	for chunk := make([]byte, 64<<10); err == nil; {
		_, err = file.Write(chunk)
	}
	if errors.Is(err, syscall.ENOSPC) {
		return nil
	}
	return err
}

// FreeDisk releases the space that FillDisk took.
func (s *Server) FreeDisk() error { return os.Remove(s.fillerPath()) }
