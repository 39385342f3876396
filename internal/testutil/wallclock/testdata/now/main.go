// Command now prints the time.
package main

import (
	"fmt"
	"time"
)

func main() { fmt.Print(time.Now().Format(time.RFC3339)) }
