/**
 * Keeps leadership in a process that has a leader's work.
 *
 * Suppose that a web process only calls shards, and a worker has a `leaderTask`. Both take part in the election,
 * because either can coordinate shards. If the web process won, the task would run nowhere. So a process with work says
 * so in a label of its member, and a process without work leaves the lead to such members. It still leads if none of
 * them can.
 */
import { type Member, Membership, monotonicMillis } from "@coterie/membership"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Context, Effect, Layer, Record, Schedule } from "effect"

import { Election } from "../Election.ts"

/** True around a `whileLeader` that any leader performs, such as the coordination of shards. That is not work. */
export const AnyLeaderWillDo = Context.Reference("@coterie/election/leadership/AnyLeaderWillDo", {
  defaultValue: () => false
})

const label = "coterie/leader-work"

const pollInterval = "500 millis"

/** A leader without work waits this long: it may be about to start its own, or to finish its stop. */
const graceMillis = 2000

/** Each handover interrupts the coordination of shards, so after one that did not help, the pause doubles from this. */
const firstPauseMillis = 60_000

const hasLabel = ({ metadata }: Member): boolean => Object.hasOwn(metadata, label)

const make = Effect.gen(function* () {
  const election = yield* Election
  const membership = yield* Membership
  /** How many effects are inside `whileLeader`, waiting or running. */
  let work = 0
  /** The two reasons to stand aside. Neither clears the other. */
  const aside = { asked: false, forWorkers: false }
  let graceEndMillis: number | undefined
  /** The handovers since a member with work last led, and when the next may begin. */
  let handovers = { count: 0, nextMillis: -Infinity }

  const standAside = (reason: keyof typeof aside, isAside: boolean) =>
    Effect.suspend(() => {
      if (aside[reason] === isAside) return Effect.void
      aside[reason] = isAside
      return election.standAside?.(aside.asked || aside.forWorkers) ?? Effect.void
    })

  /** It also restores the label after the program has replaced its labels. */
  const announce = Effect.gen(function* () {
    const isWorker = work > 0 && !aside.asked && (yield* election.quorum).present
    const own = (yield* membership.members).find(({ id }) => id === membership.self)
    if (own === undefined || hasLabel(own) === isWorker) return
    yield* membership.setMetadata(isWorker ? { ...own.metadata, [label]: "true" } : Record.remove(own.metadata, label))
  }).pipe(Effect.catch(({ detail }) => Effect.logWarning(noRoom, { reason: detail }).pipe(logSeldom(label))))

  const makeWay = Effect.gen(function* () {
    const workers = (yield* membership.members).filter((member) => member.state === "alive" && hasLabel(member))
    const { leader } = yield* election.leadership
    if (workers.some(({ id }) => id === leader)) handovers = { count: 0, nextMillis: -Infinity }
    const others = work > 0 ? [] : workers.filter(({ id }) => id !== membership.self)
    const successor = others[handovers.count % others.length]?.id
    if (successor === undefined || !(yield* election.isLeader)) {
      graceEndMillis = undefined
      return yield* standAside("forWorkers", successor !== undefined)
    }
    const nowMillis = yield* monotonicMillis
    graceEndMillis ??= nowMillis + graceMillis
    if (nowMillis < Math.max(graceEndMillis, handovers.nextMillis)) return
    yield* (handovers.count === 0 ? Effect.logInfo : Effect.logWarning)(
      handovers.count === 0 ? handsOver : handsOverAgain,
      { to: successor }
    )
    handovers = { count: handovers.count + 1, nextMillis: nowMillis + firstPauseMillis * 2 ** handovers.count }
    // Among peers, a resignation alone could pass the lead to another process without work.
    yield* election.transfer(successor).pipe(
      Effect.catchTag("TransferRefused", () => election.resign),
      Effect.ignore
    )
  })

  yield* Effect.andThen(announce, makeWay).pipe(
    Effect.repeat(Schedule.spaced(pollInterval)),
    keepRunning("election"),
    Effect.forkScoped
  )
  const count = (change: number) => Effect.sync(() => void (work += change))
  return Election.of({
    ...election,
    standAside: (isAside) => standAside("asked", isAside),
    whileLeader: (effect) =>
      AnyLeaderWillDo.use((anyWillDo) =>
        anyWillDo
          ? election.whileLeader(effect)
          : Effect.acquireUseRelease(
              count(1),
              () => election.whileLeader(effect),
              () => count(-1)
            )
      )
  })
})

/** Wraps the election below it. */
export const preferWorkers: Layer.Layer<Election, never, Election | Membership> = Layer.effect(Election, make)

const handsOver = "this process has no leader's task, so it hands leadership to a process that has one"

const handsOverAgain =
  "a leader's task is running nowhere, because its process has not taken the lead; handing over again. Check that the process may lead, and can reach the store or the voters"

const noRoom = "a leader's task may run nowhere, because this member has no room for the label that announces it"
