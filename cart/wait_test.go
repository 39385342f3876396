package cart

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

func TestContextAhead(t *testing.T) {
	t.Run("never arrives", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := create(t, start(t, Options{}), addN("A", 1))
			x := contextAhead(c)
			for _, call := range []func() error{
				func() error { _, err := c.s.Read(t.Context(), c.id, c.access(), x); return err },
				func() error {
					_, err := c.try(Request{Context: x, Steps: stepsOf([]rules.Command{addN("A", 1)})})
					return err
				},
			} {
				began := time.Now()
				wantReason(t, call(), rules.ContextUnavailable)
				if waited := time.Since(began); waited != 250*time.Millisecond {
					t.Errorf("waited %v, want 250ms", waited)
				}
			}
			c.want("A=1")
		})
	})
	t.Run("arrives in time", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := create(t, start(t, Options{}), addN("A", 1))
			x := contextAhead(c)
			began := time.Now()
			responses := make(chan error, 2)
			go func() {
				s, err := c.s.Read(t.Context(), c.id, c.access(), x)
				if err == nil && linesOf(s) != "A=2" {
					err = errors.New("the read shows " + linesOf(s))
				}
				responses <- err
			}()
			go func() {
				_, err := c.try(Request{Context: x, Steps: stepsOf([]rules.Command{rules.PutCode{Code: "X"}})})
				responses <- err
			}()
			synctest.Sleep(100 * time.Millisecond)
			c.do(addN("A", 1))
			for range 2 {
				if err := <-responses; err != nil {
					t.Error(err)
				}
			}
			if waited := time.Since(began); waited != 100*time.Millisecond {
				t.Errorf("waited %v, want 100ms", waited)
			}
		})
	})
	t.Run("erased meanwhile", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := create(t, start(t, Options{}), addN("A", 1))
			x := contextAhead(c)
			responses := make(chan error, 2)
			go func() {
				_, err := c.s.Read(t.Context(), c.id, c.access(), x)
				responses <- err
			}()
			go func() {
				_, err := c.try(Request{Context: x, Steps: stepsOf([]rules.Command{addN("A", 1)})})
				responses <- err
			}()
			synctest.Wait()
			if _, err := c.s.Erase(t.Context(), &Request{Cart: c.id, Access: c.access()}); err != nil {
				t.Fatal(err)
			}
			for range 2 {
				if err := <-responses; !isNotFound(err) {
					t.Errorf("got %v, want ErrNotFound", err)
				}
			}
		})
	})
	// A read waits until the client's context is durable, not merely known.
	t.Run("known but not durable", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			db := newFakeStore()
			c := create(t, start(t, Options{Store: db}), addN("A", 1))
			x := contextAhead(c)
			_, release := db.blockCommits()
			defer release()
			c.begin("", addN("A", 1))
			_, err := c.s.Read(t.Context(), c.id, c.access(), x)
			wantReason(t, err, rules.ContextUnavailable)
			answer := make(chan *crdt.State)
			go func() {
				s, _ := c.s.Read(t.Context(), c.id, c.access(), x)
				answer <- s
			}()
			synctest.Wait()
			release()
			if s := <-answer; s == nil || linesOf(s) != "A=2" {
				t.Error("the read did not return a state that includes the context")
			}
		})
	})
}
