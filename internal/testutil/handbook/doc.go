// Package handbook lets tests run the commands of a documentation page exactly as they are printed.
//
// [Read] splits a page into sections and their fenced code blocks. Blocks marked sh or sql are commands. Each
// [Scenario] covers some sections. [Page.Covered] fails if a section has commands but no scenario, without running
// anything. [Page.Follow] runs a scenario, and fails if the scenario skips a command block of its sections.
//
// A scenario receives an [Operator], which provides a shell. Site-specific values come from environment variables
// ([Operator.Set]). The machine's real systemctl and ssh are shadowed by stubs that act on the test's processes
// ([Operator.StandIn]) and directories ([Operator.Host]).
//
// [Section.Run] runs a block. [Section.Says] checks that the text contains a number or a phrase, and [Section.Shows]
// checks that real output contains the messages that the text quotes.
package handbook
