// Package netns runs a command in a network namespace that has only a loopback interface. The command can use
// fixed ports and cannot reach any other host. It also gets PID and IPC namespaces, so that no descendant and no
// shared memory outlives it.
//
// The first process of the namespace is the calling program, started again: see init.
package netns

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// Address is a second local address in every namespace, for programs that refuse 127.0.0.1 (RFC 5737).
const Address = "192.0.2.1"

const initName = "netns-init"

// Command is exec.CommandContext in new namespaces. All processes in them are killed when the command exits,
// when ctx is cancelled, or when the calling program dies. Callers may set Dir, Env and the standard streams.
func Command(ctx context.Context, program string, arguments ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, "/proc/self/exe")
	command.Args = append([]string{initName, program}, arguments...)
	attributes := &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWPID | syscall.CLONE_NEWNS | syscall.CLONE_NEWIPC,
		Setpgid:    true, // Ctrl-C goes to the caller alone
		Pdeathsig:  syscall.SIGKILL,
	}
	if uid, gid := os.Getuid(), os.Getgid(); uid != 0 {
		attributes.Cloneflags |= syscall.CLONE_NEWUSER
		attributes.UidMappings = []syscall.SysProcIDMap{{ContainerID: uid, HostID: uid, Size: 1}}
		attributes.GidMappings = []syscall.SysProcIDMap{{ContainerID: gid, HostID: gid, Size: 1}}
		attributes.AmbientCaps = []uintptr{unix.CAP_NET_ADMIN, unix.CAP_SYS_ADMIN}
	}
	command.SysProcAttr = attributes
	return command
}

// Run is command.Run for a result of Command. The kernel kills the namespace when the thread that started it
// exits, so Run keeps other goroutines off that thread.
func Run(command *exec.Cmd) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	return command.Run()
}

// Check returns an error if this machine does not let the user create the namespaces.
func Check(ctx context.Context) error {
	var output bytes.Buffer
	command := Command(ctx, "true")
	command.Stderr = &output
	if err := Run(command); err != nil {
		return fmt.Errorf("cannot create a network namespace: %w %s(run as root or allow unprivileged user "+
			"namespaces; a container must be privileged)", err, &output)
	}
	return nil
}

// init takes over a process that Command started, in programs and test binaries alike.
func init() {
	if os.Args[0] != initName || os.Getpid() != 1 {
		return
	}
	status, err := 1, errors.Join(mountProc(), mountSharedMemory(), configureLoopback())
	if err == nil {
		status, err = supervise(os.Args[1:])
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", initName, err)
	}
	os.Exit(status)
}

// mountProc makes /proc show the process IDs of this namespace.
func mountProc() error {
	err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "")
	if err == nil {
		err = unix.Mount("proc", "/proc", "proc", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, "")
	}
	return os.NewSyscallError("mount /proc", err)
}

// mountSharedMemory gives the namespace its own /dev/shm, where a killed PostgreSQL leaves files.
func mountSharedMemory() error {
	if strings.HasPrefix(os.TempDir(), "/dev/shm") { // that would hide the command's files
		return nil
	}
	return os.NewSyscallError("mount /dev/shm", unix.Mount("tmpfs", "/dev/shm", "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, ""))
}

func configureLoopback() error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return os.NewSyscallError("socket", err)
	}
	defer unix.Close(socket)
	link, linkErr := unix.NewIfreq("lo")
	alias, aliasErr := unix.NewIfreq("lo:1")
	if err := errors.Join(linkErr, aliasErr); err != nil {
		return err
	}
	link.SetUint16(unix.IFF_UP)
	return os.NewSyscallError("configure the loopback interface", errors.Join(
		unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, link),
		alias.SetInet4Addr(net.ParseIP(Address).To4()),
		unix.IoctlIfreq(socket, unix.SIOCSIFADDR, alias)))
}

// supervise runs the command, reaps orphans until it exits, and returns its exit status as a shell would.
func supervise(arguments []string) (int, error) {
	command := exec.Command(arguments[0], arguments[1:]...)
	command.Stdin, command.Stdout, command.Stderr = os.Stdin, os.Stdout, os.Stderr
	if err := command.Start(); err != nil {
		return 127, err
	}
	for {
		var status unix.WaitStatus
		pid, err := unix.Wait4(-1, &status, 0, nil)
		if err != nil && !errors.Is(err, unix.EINTR) {
			return 1, os.NewSyscallError("wait4", err)
		}
		if pid != command.Process.Pid {
			continue
		}
		if status.Signaled() {
			return 128 + int(status.Signal()), nil
		}
		return status.ExitStatus(), nil
	}
}
