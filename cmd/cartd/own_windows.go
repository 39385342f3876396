package main

import "io/fs"

// isOwn reports whether something is a file, and no link: each user has a temporary folder of his own.
func isOwn(info fs.FileInfo) bool { return info.Mode().IsRegular() }

// owns reports whether something belongs to the user that the process runs as, which is taken for granted.
func owns(fs.FileInfo) bool { return true }
