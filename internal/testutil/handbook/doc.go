// Package handbook has tests do what a page of the documentation says, as it is printed.
//
// [Read] splits a page into sections and their fenced blocks. Blocks marked sh or sql are commands. Each [Scenario]
// answers for some sections: [Page.Covered] fails where a section has commands and no scenario, without running
// anything, and [Page.Follow] runs a scenario and fails where it has left out a block of its sections.
//
// A scenario is given an [Operator], who has a shell. What differs between sites comes from variables
// ([Operator.Set]). The machine's own systemctl and ssh are out of reach: in their place are stand-ins that act on the
// processes ([Operator.StandIn]) and folders ([Operator.Host]) of the test.
//
// [Section.Run] runs a block, [Section.Says] holds the text to a number or a phrase, and [Section.Shows] holds real
// output to the messages that the text prints.
package handbook
