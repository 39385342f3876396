package gossip

import (
	"bytes"
	"context"
	"log/slog"
)

// gossipLog takes the lines that memberlist logs. What it calls an error, a node that is down or a
// datagram that was lost, it has to cope with by itself: at most a warning.
type gossipLog struct{ logger *slog.Logger }

func (l gossipLog) Write(line []byte) (int, error) {
	level, text := slog.LevelWarn, bytes.TrimSpace(line)
	for _, known := range []struct {
		prefix string
		level  slog.Level
	}{
		{"[DEBUG] ", slog.LevelDebug},
		{"[INFO] ", slog.LevelDebug}, // members says the same in its own words
		{"[WARN] ", slog.LevelInfo},
		{"[ERR] ", slog.LevelWarn},
		{"[ERROR] ", slog.LevelWarn},
	} {
		if rest, ok := bytes.CutPrefix(text, []byte(known.prefix)); ok {
			level, text = known.level, rest
			break
		}
	}
	text = bytes.TrimPrefix(text, []byte("memberlist: "))
	l.logger.Log(context.Background(), level, "gossip: memberlist", "said", string(text))
	return len(line), nil
}
