package usage

import (
	"debug/buildinfo"
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
)

// usageOf returns a process's total CPU time, user plus system, and its resident memory.
func usageOf(pid int) (u Process, err error) {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return u, err
	}
	stat, err := p.Stat()
	u = Process{PID: pid, Name: stat.Comm, CPUSeconds: stat.CPUTime(), Memory: int64(stat.ResidentMemory()), started: float64(stat.Starttime)}
	if build, err := buildinfo.ReadFile(fmt.Sprintf("/proc/%d/exe", pid)); err == nil && strings.HasSuffix(build.Path, "/cmd/cartd") {
		u.Version = build.Main.Version
	}
	return u, err
}

// processor returns this machine's CPU model, or "" if it is unknown.
func processor() string {
	if fs, err := procfs.NewDefaultFS(); err == nil {
		if all, err := fs.CPUInfo(); err == nil && len(all) > 0 {
			return all[0].ModelName
		}
	}
	return ""
}

// serversHere returns the pids of the local processes that listen at the targets. It omits processes that the user may
// not inspect.
func serversHere(targets []string) (pids []int) {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return nil
	}
	sockets, _ := fs.NetTCP() //nolint:staticcheck // the recommended netlink library is not worth a dependency here
	six, _ := fs.NetTCP6()    //nolint:staticcheck // as above
	sockets = append(sockets, six...)
	wanted := make(map[string]bool)
	for _, target := range targets {
		for _, at := range addresses(target) {
			for _, s := range sockets {
				const listens = 10
				coversAddress := s.LocalAddr.IsUnspecified() || s.LocalAddr.Equal(at.IP)
				if s.St == listens && s.LocalPort == uint64(at.Port) && coversAddress {
					wanted[fmt.Sprintf("socket:[%d]", s.Inode)] = true
				}
			}
		}
	}
	if len(wanted) == 0 {
		return nil
	}
	all, _ := procfs.AllProcs()
	for _, p := range all {
		files, _ := p.FileDescriptorTargets()
		if p.PID != os.Getpid() && slices.ContainsFunc(files, func(file string) bool { return wanted[file] }) {
			pids = append(pids, p.PID)
		}
	}
	slices.Sort(pids)
	return pids
}

// addresses resolves a target and returns the addresses that belong to this machine.
func addresses(target string) (here []net.TCPAddr) {
	u, err := url.Parse(target)
	if err != nil {
		return nil
	}
	port, err := strconv.Atoi(u.Port())
	if err != nil {
		port = map[string]int{"http": 80, "https": 443}[u.Scheme]
	}
	ips, _ := net.LookupIP(u.Hostname())
	own, _ := net.InterfaceAddrs()
	for _, ip := range ips {
		if ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool { n, ok := a.(*net.IPNet); return ok && n.IP.Equal(ip) }) {
			here = append(here, net.TCPAddr{IP: ip, Port: port})
		}
	}
	return here
}
