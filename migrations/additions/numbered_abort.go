package additions

import (
	"context"
	"net"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// unlockGrace is how long a canceled migration has to release its lock. After that, the lock expires with its lease.
const unlockGrace = 2 * time.Second

// abortingDialer returns a dial function whose connections are all closed unlockGrace after ctx is done. goose releases its
// lock with a context that cannot be canceled, so nothing else interrupts it if the server hangs.
//
// The caller must call release when the migration has ended.
func abortingDialer(ctx context.Context, dial pgconn.DialFunc) (_ pgconn.DialFunc, release func() bool) {
	aborted, abort := context.WithCancel(context.WithoutCancel(ctx))
	release = context.AfterFunc(ctx, func() { time.AfterFunc(unlockGrace, abort) })
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		stop := context.AfterFunc(aborted, cancel)
		defer stop()
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(aborted, func() { _ = conn.Close() }) // it may be closed already
		return conn, nil
	}, release
}
