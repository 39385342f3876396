// Package variant defines edited builds of cartd for the slow tiers. They are kept here, without a build tag, so that the
// default tier notices when a change removes the code that an edit is anchored to.
package variant
