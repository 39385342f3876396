// Package browser tests the page in a real browser, against real processes: the tests are in *.test.js, for node's test
// runner and Playwright. `go test ./test/browser` starts what they need. To run them against what already runs:
//
//	CARTD_URL=http://127.0.0.1:8080 node --test test/browser/demo.test.js
package browser
