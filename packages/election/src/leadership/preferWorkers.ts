/**
 * Keeps leadership in a process that has a leader's work.
 *
 * Suppose that a web process only calls shards, and a worker has a `leaderTask`. Both take part in the election,
 * because either can coordinate shards. If the web process won, the task would run nowhere. So a process with work says
 * so in a label of its member, and a process without work leaves the lead to such members. It still leads if none of
 * them can.
 */
import { type Member, type Membership, monotonicMillis, type NodeId } from "@coterie/membership"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Context, Effect, Record, Schedule } from "effect"

import type { Election } from "../Election.ts"

const AnyLeaderWillDo = Context.Reference("@coterie/election/leadership/AnyLeaderWillDo", { defaultValue: () => false })

/**
 * Marks Coterie's own duties, such as the coordination of shards. They must not attract the lead away from a user's
 * task.
 */
export const onAnyLeader = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.provideService(effect, AnyLeaderWillDo, true)

const pollInterval = "500 millis"

/** A leader without work waits this long: it may be about to start its own, or to finish its stop. */
const graceMillis = 2000

/** A handover interrupts the coordination of shards, so a worker that did not take over is tried less and less often. */
const pauseMillis = (tries: number): number => Math.min(60_000 * 2 ** (tries - 1), 240_000)

/** A member has room for few labels, so only one election at a time uses a membership. */
const inUse = new WeakSet<Membership["Service"]>()

/** Members may take part in different elections on a store, so the label then names the lease. */
const labelOf = (lease: string | undefined): string =>
  `coterie/leader-work${lease === undefined ? "" : `:${lease.replaceAll(/[^\w./-]/g, "_").slice(-44)}`}`

/** Wraps the election until the scope closes. `lease` is its name, unless it is the only election of these members. */
export const preferWorkers = Effect.fnUntraced(function* (
  election: Election["Service"],
  membership: Membership["Service"],
  lease?: string
) {
  if (inUse.has(membership)) return election
  inUse.add(membership)
  const label = labelOf(lease)
  const hasLabel = ({ metadata }: Member): boolean => Object.hasOwn(metadata, label)
  /** How many effects are inside `whileLeader`, waiting or running. */
  let work = 0
  /** The two reasons to stand aside. Neither clears the other. */
  const aside = { asked: false, forWorkers: false }
  const handOver = makeHandOver(election)

  const standAside = (reason: keyof typeof aside, isAside: boolean) =>
    Effect.suspend(() => {
      if (aside[reason] === isAside) return Effect.void
      aside[reason] = isAside
      return election.standAside?.(aside.asked || aside.forWorkers) ?? Effect.void
    })

  /** It also restores the label after the program has replaced its labels. */
  const announce = Effect.fnUntraced(
    function* (isWorker: boolean) {
      const own = (yield* membership.members).find(({ id }) => id === membership.self)
      if (own === undefined || hasLabel(own) === isWorker) return
      yield* membership.setMetadata(
        isWorker ? { ...own.metadata, [label]: "true" } : Record.remove(own.metadata, label)
      )
    },
    Effect.catch(({ detail }) => Effect.logWarning(noRoom, { reason: detail }).pipe(logSeldom(label)))
  )

  const poll = Effect.gen(function* () {
    yield* announce(work > 0 && !aside.asked && (yield* election.quorum).present)
    const others = work > 0 ? [] : (yield* membership.members).filter(({ id }) => id !== membership.self)
    const workers = others.filter((member) => member.state === "alive" && hasLabel(member)).map(({ id }) => id)
    // A leader that stood aside would pass the lead on, to whichever member comes next.
    if (workers.length === 0 || !(yield* election.isLeader)) yield* standAside("forWorkers", workers.length > 0)
    yield* handOver(workers)
  })

  yield* Effect.addFinalizer(() => Effect.map(announce(false), () => inUse.delete(membership)))
  // The first poll waits, because the program has not started its work yet.
  yield* poll.pipe(Effect.schedule(Schedule.spaced(pollInterval)), keepRunning("election"), Effect.forkScoped)
  const count = (change: number) => Effect.sync(() => void (work += change))
  return {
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
  } satisfies Election["Service"]
})

/** Makes the function that passes the lead to one of the present workers, when that is due. */
const makeHandOver = (election: Election["Service"]) => {
  let graceEndMillis: number | undefined
  /** The handovers that have not helped. A worker that is new, or was away, has no entry and no pause. */
  const tried = new Map<NodeId, { readonly tries: number; readonly nextMillis: number; readonly wasRefused: boolean }>()
  return Effect.fnUntraced(function* (workers: ReadonlyArray<NodeId>) {
    const { leader } = yield* election.leadership
    for (const id of tried.keys()) if (id === leader || !workers.includes(id)) tried.delete(id)
    if (workers.length === 0 || !(yield* election.isLeader)) return void (graceEndMillis = undefined)
    const nowMillis = yield* monotonicMillis
    graceEndMillis ??= nowMillis + graceMillis
    if (nowMillis < graceEndMillis) return
    for (const to of workers) {
      const { nextMillis = -Infinity, tries = 0, wasRefused = false } = tried.get(to) ?? {}
      const isDue = nowMillis >= nextMillis
      // A refusal interrupts nothing, and often ends soon: a voter that has restarted must first wait out its votes.
      if (!isDue && !wasRefused) continue
      if (isDue) yield* tries === 0 ? Effect.logInfo(handsOver, { to }) : Effect.logWarning(handsOverAgain, { to })
      const isRefused = !(yield* passTo(election, to))
      const pause = isDue ? { tries: tries + 1, nextMillis: nowMillis + pauseMillis(tries + 1) } : { tries, nextMillis }
      tried.set(to, { ...pause, wasRefused: isRefused })
      if (!isRefused) return
    }
  })
}

/** Returns false if this node keeps leading. Among voters, a resignation would only pass the lead to another idle one. */
const passTo = (election: Election["Service"], to: NodeId): Effect.Effect<boolean> =>
  election.transfer(to).pipe(
    Effect.as(true),
    Effect.catchTag("TransferRefused", ({ reason }) =>
      reason === "unsupported" ? Effect.as(election.resign, true) : Effect.succeed(false)
    ),
    Effect.orElseSucceed(() => true)
  )

const handsOver = "this process has no leader's task, so it hands leadership to a process that has one"

const handsOverAgain =
  "a leader's task is running nowhere, because its process has not taken the lead; handing over again. Check that the process may lead, and can reach the store or the voters"

const noRoom = "a leader's task may run nowhere, because this member has no room for the label that announces it"
