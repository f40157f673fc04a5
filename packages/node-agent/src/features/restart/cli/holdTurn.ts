/** Keeps a second operator out while a restart with agents runs. */
import { randomUUID } from "node:crypto"

import { Duration, Effect, Exit } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { note } from "../../../cli/print/output.ts"
import { OverridesApi } from "../../drain/api.ts"
import { describeWorkloads } from "../../drain/cli/awaitEmpty.ts"
import { drainsOf } from "../core/progress.ts"
import type { Renewal, RestartProgress } from "../responses.ts"
import { askRestart } from "./askAgents.ts"
import { NotYet, retryWithin } from "./waiting.ts"

const renewInterval = Duration.seconds(5)

/** Takes the turn until the scope closes. Returns where the restart stands, and how to store its progress. */
export const holdTurn = Effect.fnUntraced(function* (nodes: ReadonlyArray<string>, timeout: Duration.Duration) {
  const runner = randomUUID()
  const renew = (renewal: Omit<Renewal, "runner">) =>
    askRestart((routes) => routes.renew({ payload: { runner, ...renewal } }))
  const progress = yield* claim(runner, nodes, timeout)
  const giveUp = renew({ stops: true }).pipe(
    Effect.timeout("5 seconds"),
    Effect.catch(() => note("the agents do not answer; they end this restart's drain after 20 s"))
  )
  yield* Effect.addFinalizer((exit) => (Exit.isSuccess(exit) ? Effect.void : Effect.asVoid(giveUp)))
  // A refused renewal is noticed at the next `save`, which comes before each command.
  yield* Effect.forkScoped(Effect.forever(Effect.delay(Effect.ignore(renew({})), renewInterval)))
  const drained = new Set<string>()
  const save = Effect.fnUntraced(function* (next: RestartProgress, limit: Duration.Duration) {
    const { unfinished } = yield* retryWithin(limit, renew({ progress: next }))
    for (const agent of unfinished === undefined ? [] : drainsOf(unfinished)) {
      if (!drained.has(agent)) yield* awaitDrain(agent, limit)
      drained.add(agent)
    }
  })
  return { progress, save }
})

/**
 * Claims the turn. A killed runner keeps its turn for a while, so the claim waits until that turn expires. If the other
 * runner renews its turn, it is alive, and the claim is refused.
 */
const claim = Effect.fnUntraced(function* (runner: string, nodes: ReadonlyArray<string>, limit: Duration.Duration) {
  let lastSilentMs = -1
  const isDecided = Effect.gen(function* () {
    const { by, silentMs } = (yield* askRestart((routes) => routes.show())).unfinished ?? {}
    if (silentMs === undefined || silentMs < lastSilentMs) return
    lastSilentMs = silentMs
    return yield* new NotYet({ reason: `${by} is restarting nodes, unless that command was killed` })
  })
  yield* retryWithin(limit, isDecided)
  const { unfinished } = yield* retryWithin(
    limit,
    askRestart((routes) => routes.claim({ payload: { runner, nodes } }))
  )
  const progress: RestartProgress = unfinished ?? { done: [], left: nodes }
  return progress
})

/** An agent that places leaders picks better successors than we do, so it gets this many polls to move them itself. */
const pollsForGroups = 5

/** Waits until the agent's leadership and shards have left it. */
const awaitDrain = (id: string, limit: Duration.Duration) => {
  let polls = 0
  const attempt = Effect.gen(function* () {
    const { draining, holds } = yield* ask(OverridesApi, (agent) => agent.steering.nodeDrain({ params: { id } }))
    if (!draining) return yield* new NotYet({ reason: `the agent ${id} has not heard of its drain` })
    polls += 1
    const leaving = holds.filter(
      ({ kind, stays }) => stays === undefined && (kind !== "group" || polls <= pollsForGroups)
    )
    if (leaving.length > 0) return yield* new NotYet({ reason: `${id} still has ${describeWorkloads(leaving)}` })
  })
  return retryWithin(limit, attempt)
}
