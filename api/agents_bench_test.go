//go:build unix

package api

import (
	"fmt"
	"net/http"
	"syscall"
	"testing"
)

// BenchmarkAgentUpdate compares an update that changes all five lines of a cart with an add and a quote.
func BenchmarkAgentUpdate(b *testing.B) {
	lines := func(n int) string {
		return linesBody(fmt.Sprintf("mug=%d tea=%[1]d teapot=%[1]d spoon=%[1]d cup=%[1]d", n))
	}
	bodies := [2]string{lines(2), lines(3)}
	for name, request := range map[string]func(i int, a *shoppingAgent, p person){
		"update": func(i int, a *shoppingAgent, _ person) {
			a.at.raw("PUT", a.path(), bodies[i%2], "Idempotency-Key", fmt.Sprint(i)).want(http.StatusOK)
		},
		"add and quote": func(i int, _ *shoppingAgent, p person) {
			p.at.raw("POST", p.path+lineItemsPath, `{"sku":"mug"}`, "Cart-Token", p.token, "Idempotency-Key", fmt.Sprint(i)).want(http.StatusOK)
			p.at.raw("POST", p.path+"/quote", "", "Cart-Token", p.token).want(http.StatusOK)
		},
	} {
		b.Run(name, func(b *testing.B) {
			m := openTeaShop(b)
			var a *shoppingAgent
			var p person
			var spent int64
			for i := 0; b.Loop(); i++ {
				if i%20 == 0 { // a cart's history stays as short as a real one
					a = m.agent().create("mug=1 tea=1 teapot=1 spoon=1 cup=1")
					p = m.claim(a)
				}
				start := cpuNanoseconds(b)
				request(i, a, p)
				spent += cpuNanoseconds(b) - start
			}
			b.ReportMetric(float64(spent)/float64(b.N), "cpu-ns/op")
		})
	}
}

func cpuNanoseconds(b *testing.B) int64 {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return usage.Utime.Nano() + usage.Stime.Nano()
}
