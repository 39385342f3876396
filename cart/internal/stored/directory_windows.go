package stored

// SyncDirectory does nothing, because Windows cannot sync a directory.
func SyncDirectory(string) error { return nil }
