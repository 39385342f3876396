package cart

import (
	"cartd/cart/internal/clock"
	"cartd/cart/internal/failover"
	"cartd/cart/internal/flush"
	"cartd/cart/internal/purge"
	"cartd/cart/internal/repair"
	"cartd/cart/internal/resident"
	"cartd/cart/internal/source"
)

// Short names for the constants of the lower layers, whose behavior these tests check through the Service.
const (
	tick = clock.Tick

	ageStep       = flush.AgeStep
	giveUpOnPeers = flush.GiveUpOnPeers
	giveUpAfter   = flush.GiveUpAfter
	flushTick     = flush.Tick
	resendAfter   = flush.ResendAfter
	hedgeAfter    = flush.HedgeAfter
	spreadAfter   = flush.SpreadAfter
	roundEvery    = flush.RoundEvery
	maxPause      = flush.MaxPause
	lossStagger   = flush.LossStagger

	probeEvery        = source.ProbeEvery
	incarnationChecks = source.IncarnationChecks
	maxVersionPage    = source.MaxVersionPage
	slowAfter         = source.SlowAfter
	loadWait          = source.LoadWait
	loadTimeout       = source.LoadTimeout
	maxAhead          = source.MaxAhead

	idleTicks         = resident.IdleTicks
	quarantineTicks   = resident.QuarantineTicks
	searchTicks       = resident.SearchTicks
	maxFailedSearches = resident.MaxFailedSearches
	contextWait       = resident.ContextWait
	refreshAfter      = resident.RefreshAfter
	creationLag       = resident.CreationLag
	maxFailedEdits    = resident.MaxFailedEdits
	maxWriters        = resident.MaxWriters
	outboundDelay     = resident.OutboundDelay
	confirmTries      = resident.ConfirmTries
	confirmWait       = resident.ConfirmWait

	scanEvery          = repair.ScanEvery
	scanRetry          = repair.ScanRetry
	idleLogEvery       = repair.IdleLogEvery
	logActiveFor       = repair.LogActiveFor
	standaloneLogEvery = repair.StandaloneLogEvery
	recheckPage        = repair.RecheckPage
	recheckRate        = repair.RecheckRate
	trimLogEvery       = repair.TrimLogEvery
	localLogAge        = repair.LocalLogAge
	remoteLogAge       = repair.RemoteLogAge

	purgeTicks      = purge.RoundTicks
	saveTimersTicks = purge.SaveTimersTicks
	largePurgeDelay = purge.LargePurgeDelay

	shortStandbyWait = failover.ShortStandbyWait
	longStandbyWait  = failover.LongStandbyWait
)
