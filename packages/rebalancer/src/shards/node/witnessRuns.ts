/**
 * Tells the coordinator which runs have ended: those whose death this machine proves, and those of this node that have
 * stopped in order. It also lets the other processes of the machine prove the death of this one.
 *
 * When all voters stop, the last coordinator loses its majority before it can record that. So a voter keeps its stopped
 * runs on disk, and its next process reports them.
 */
import { Election } from "@coterie/election"
import { type Death, probationMillis } from "@coterie/election/internal/core/proofName"
import { DeathProofs } from "@coterie/election/internal/DeathProofs"
import { leaseClock } from "@coterie/election/internal/driveCore"
import { Membership, type NodeId } from "@coterie/membership"
import { closingTimeout } from "@coterie/membership/internal/closingTimeout"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { Duration, Effect, Latch, Schedule, Stream, SubscriptionRef } from "effect"

import type { EndedRuns } from "../core/messages.ts"
import type { ShardTiming } from "../core/timing.ts"

/** A process does not know the names of the other hosts, so it follows all processes with shards on its machine. */
const topic = "shards"

/** Only the newest runs can still be in a record, and all must fit one message. */
const kept = { deaths: 256, stopped: 64 }

/** A larger cluster is not asked who coordinates. */
const askedMax = 9

/** The record only saves a wait, so it must not hold up a stop. */
const saveTimeout = Duration.millis(500)

interface Ended {
  readonly deaths: ReadonlyArray<{ readonly death: Death; readonly untilMillis: number }>
  readonly stopped: ReadonlyArray<string>
}

/** Open it before the hosts, because their proof must outlast them. */
export const offerProof = Effect.fnUntraced(function* ({ intervalMillis, leaseMillis }: ShardTiming) {
  const { isLocal } = yield* Election
  const nowMillis = yield* leaseClock
  // Twice the election's failover. After a restore, the record of hosts names runs that died long ago.
  const validMillis = isLocal === true ? Infinity : 2 * (leaseMillis - 2 * intervalMillis)
  const proof = yield* DeathProofs.use(({ offer }) => offer({ topic, validMillis }))
  if (proof === undefined) return { name: undefined, renew: Effect.void, noteStart: Effect.void }
  let startedAtMillis = -Infinity
  const sinceStart = Effect.map(nowMillis, (now) => now - startedAtMillis)
  const hold = Effect.map(sinceStart, proof.hold)
  const hasStarted = Latch.makeUnsafe()
  yield* hold
  yield* hasStarted.await.pipe(
    Effect.andThen(hasStarted.close),
    Effect.andThen(sinceStart),
    Effect.flatMap((millis) => Effect.delay(hold, probationMillis + 1 - millis)),
    Effect.forever,
    Effect.forkScoped
  )
  return {
    name: proof.name,
    /** Run it before a response takes effect. */
    renew: Effect.map(hold, proof.renew),
    /** Run it before a shard starts. For `probationMillis`, that shard is then a suspect in the death of this process. */
    noteStart: Effect.map(nowMillis, (now) => {
      startedAtMillis = now
      proof.hold(0)
      hasStarted.openUnsafe()
    })
  }
})

/**
 * Reports to each coordinator until the scope closes. `tell` returns false unless that node coordinates. Returns the
 * function that notes a run which has stopped in order.
 */
export const witnessRuns = Effect.fnUntraced(function* (
  { leaseMillis }: ShardTiming,
  tell: (to: NodeId, ended: EndedRuns) => Effect.Effect<boolean>
) {
  const election = yield* Election
  const membership = yield* Membership
  const witness = yield* DeathProofs
  const nowMillis = yield* leaseClock
  const stored = yield* election.stopRecord?.read ?? Effect.succeed([])
  const ended = yield* SubscriptionRef.make<Ended>({ deaths: [], stopped: stored })
  yield* Effect.addFinalizer(() => {
    const { stopped } = SubscriptionRef.getUnsafe(ended)
    return stopped === stored
      ? Effect.void
      : closingTimeout(saveTimeout)(election.stopRecord?.write(stopped) ?? Effect.void)
  })

  const noteDeaths = Effect.fnUntraced(function* (found: ReadonlyArray<Death>) {
    const now = yield* nowMillis
    const added = found.map((death) => ({ death, untilMillis: now + death.leftMillis }))
    yield* SubscriptionRef.update(ended, ({ deaths, stopped }) => ({
      deaths: [...added, ...deaths].filter(({ untilMillis }) => now < untilMillis).slice(0, kept.deaths),
      stopped
    }))
  })
  yield* witness.deaths(topic).pipe(Stream.runForEachArray(noteDeaths), keepRunning("shards"), Effect.forkScoped)

  const tellOnce = Effect.fnUntraced(function* (to: NodeId, { deaths: all, stopped }: Ended) {
    const now = yield* nowMillis
    const deaths = all
      .filter(({ untilMillis }) => now < untilMillis)
      .map(({ death: { isBeforeStart, proof, wasSettled } }) => ({ proof, isBeforeStart, wasSettled }))
    return deaths.length + stopped.length === 0 || (yield* tell(to, { deaths, stopped }))
  })
  // A leader coordinates a moment after its election. After one lease, the news is of no more use to it.
  const report = (to: NodeId, news: Ended) =>
    tellOnce(to, news).pipe(
      Effect.repeat({ until: (isTold) => isTold, schedule: Schedule.exponential("10 millis", 1.5) }),
      Effect.timeoutOption(leaseMillis),
      Effect.asVoid
    )
  // A process that has just restarted learns who leads only with the next heartbeat, so until then it tries all members.
  const reportToAll = Effect.fnUntraced(function* (news: Ended) {
    const members = news.deaths.length > 0 ? yield* membership.members : []
    if (members.length > 0 && members.length <= askedMax)
      yield* Effect.raceAll(members.map(({ id }) => report(id, news)))
  })
  yield* Stream.zipLatest(election.confirmedChanges ?? election.changes, SubscriptionRef.changes(ended)).pipe(
    Stream.switchMap(([{ leader }, news]) =>
      Stream.fromEffect(leader === undefined ? reportToAll(news) : report(leader, news))
    ),
    Stream.runDrain,
    keepRunning("shards"),
    Effect.forkScoped
  )

  return (run: string): Effect.Effect<void> =>
    SubscriptionRef.update(ended, ({ deaths, stopped }) => ({
      deaths,
      stopped: [run, ...stopped].slice(0, kept.stopped)
    }))
})
