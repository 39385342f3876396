package webhook

import (
	"errors"
	"regexp"
)

var (
	// webPage matches a body that starts with markup and has a tag of an HTML page. Content-Type is no help, because many
	// frameworks label a plain "ok" as HTML. The tag br is for PHP, which can report a fatal error with status 200.
	webPage = regexp.MustCompile(`(?is)^[\s\x{FEFF}]*(<.*?)?<(!doctype\s+html|html|head|meta|script|title|h1|br)[\s/>]`)
	// okPage matches a page whose only text is "OK".
	okPage = regexp.MustCompile(`(?i)^([\s\x{FEFF}]|<[^>]*>)*((200 )?ok[.!]?(\s|<[^>]*>)*)+$`)
)

var errWebPage = errors.New("the response is a web page, as from a bot check or a holding page; respond with 2xx and no page")

// isWebPage reports whether the body of a 2xx response is a page that does not acknowledge the event. It may come from
// something in front of the receiver.
func isWebPage(body []byte) bool { return webPage.Match(body) && !okPage.Match(body) }
