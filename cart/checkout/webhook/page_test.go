package webhook

import "testing"

func TestWebPage(t *testing.T) {
	for _, page := range []string{
		"<!DOCTYPE html><p>Back soon", "\ufeff\r\n<HTML\nlang=en>", "<!-- cached -->\n<html>", `<?xml version="1.0"?><html xmlns="">`,
		`<meta http-equiv="refresh" content="0;/check">`, "<script>check()</script>", "<h1>Maintenance</h1>", "<br />\n<b>Fatal error</b>",
		"<html></html>", "<html><title>OK</title><p>Back soon", `<html><script src="/check.js"></script></html>`,
		"<br />\n<b>Warning</b>: no database<br />\nok", // after any output, PHP can no longer send an error status
	} {
		if !isWebPage([]byte(page)) {
			t.Errorf("%q is not recognized as a page", page)
		}
	}
	for _, acknowledgment := range []string{
		"", "\ufeff\n", "ok", "Accepted", "<p>Saved</p>", `{"note":"<html>"}`, `<?xml version="1.0"?><header>saved</header>`,
		"<h1>OK</h1>", "<!DOCTYPE html>\n<html><head><title>200 OK</title></head><body>ok.</body></html>\n",
	} {
		if isWebPage([]byte(acknowledgment)) {
			t.Errorf("%q is taken for a page", acknowledgment)
		}
	}
}
