// Package proc suspends and kills processes on Linux, and waits until that has taken effect. On a busy machine, a process
// can still serve a request after the signal was sent.
package proc
