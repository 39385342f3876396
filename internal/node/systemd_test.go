package node

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestNotifyReadiness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 39*time.Second)
		defer cancel()
		began := time.Now()
		everyOtherTenSeconds := func() (map[string]string, bool) {
			return map[string]string{"serving": "ok", "store": "it is\n\taway"}, time.Since(began)/(10*time.Second)%2 == 1
		}
		var heard []string
		notifyReadiness(ctx, everyOtherTenSeconds, func(state string) { heard = append(heard, state) })
		const away = "STATUS=not ready: store: it is away"
		if want := []string{away, "READY=1", "STATUS=ready", away, "STATUS=ready"}; !slices.Equal(heard, want) {
			t.Errorf("got %q, want %q", heard, want)
		}
	})
}
