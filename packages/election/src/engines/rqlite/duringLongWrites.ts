/**
 * Keeps `readable` answering while rqlite applies a long write.
 *
 * `/status` waits for SQLite's only writing connection, but local reads and `/debug/vars` don't. A process never loses
 * what it has applied. So the last status still holds if the process that answers `/debug/vars` now also answered it
 * before that status was requested.
 */
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Fiber, type Scope } from "effect"

import type { ReadableState } from "../../ConsensusGroups.ts"
import { isSameProcess, type ProcessVars } from "../reads/core/rqliteProcess.ts"
import type { Reason } from "../transferLeadership.ts"

/** The requests to one node. */
export interface NodeRequests {
  readonly status: Effect.Effect<ReadableState, Reason>
  /** Undefined if the node answers with anything else, as behind a proxy that hides the route. */
  readonly vars: Effect.Effect<ProcessVars | undefined, Reason>
  /** Has the process collect its garbage. */
  readonly collect: Effect.Effect<void>
}

/** A status, and what a process said before it was requested. */
interface Known {
  readonly state: ReadableState
  readonly vars: ProcessVars | undefined
  readonly varsMillis: number
}

/** How long a call waits for `/status` alone. It usually takes a few ms. */
const statusWait = Duration.millis(150)

/** `/debug/vars` briefly stops all of rqlite's threads, so it is requested only this often while `/status` answers. */
const varsIntervalMillis = 1000

/**
 * A process that has just started has had no garbage collection yet, by which it could be recognised. Its heap is then
 * only a few MB.
 */
const identify = (node: NodeRequests) =>
  Effect.filterOrElse(
    node.vars,
    (vars) => vars?.memstats.NumGC !== 0,
    () => Effect.andThen(node.collect, node.vars)
  )

/** Makes `readable` for one node. A status that is blocked stays open in the scope. */
export const makeReadable = (scope: Scope.Scope) => {
  let known: Known | undefined
  let openStatuses = 0

  const observe = Effect.fnUntraced(function* (node: NodeRequests) {
    const nowMillis = yield* monotonicMillis
    const { vars, varsMillis } =
      known !== undefined && nowMillis - known.varsMillis < varsIntervalMillis
        ? known
        : { vars: yield* identify(node), varsMillis: nowMillis }
    const state = yield* node.status
    known = { state, vars, varsMillis }
    return state
  })

  /** The last status, or undefined if it may no longer hold. */
  const recall = Effect.fnUntraced(function* (node: NodeRequests) {
    const before = known
    if (before?.vars === undefined) return undefined
    const vars = yield* node.vars
    if (vars === undefined || !isSameProcess(before.vars, vars)) return undefined
    // The newer answer lasts for another 256 collections.
    if (known === before) known = { ...before, vars }
    return { ...before.state, lastChange: undefined }
  })

  return Effect.fnUntraced(function* (node: NodeRequests): Effect.fn.Return<ReadableState, Reason> {
    // An open status is no answer to this call: it may come from a process that has ended since.
    const recalled = openStatuses > 0 ? yield* recall(node) : undefined
    if (recalled !== undefined) return recalled
    const status = yield* Effect.forkIn(observe(node), scope, { startImmediately: true })
    openStatuses += 1
    status.addObserver(() => (openStatuses -= 1))
    const instead = recall(node).pipe(
      Effect.orElseSucceed(() => undefined),
      Effect.filterOrElse(
        (state) => state !== undefined,
        () => Effect.never
      ),
      Effect.delay(statusWait)
    )
    return yield* Effect.raceFirst(Fiber.join(status), instead)
  })
}
