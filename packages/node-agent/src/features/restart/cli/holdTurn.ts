/** Keeps a second operator out while a restart with agents runs. */
import { randomUUID } from "node:crypto"

import { Duration, Effect, Exit } from "effect"

import { note } from "../../../cli/print/output.ts"
import { drainsOf } from "../core/progress.ts"
import type { Renewal, RestartProgress } from "../responses.ts"
import { askRestart } from "./askAgents.ts"
import { awaitDrain } from "./awaitDrain.ts"
import { NotYet, patiently } from "./waiting.ts"

const renewInterval = Duration.seconds(5)

/** Takes the turn until the scope closes. Returns where the restart stands, and how to store its progress. */
export const holdTurn = Effect.fnUntraced(function* (nodes: ReadonlyArray<string>, patience: Duration.Duration) {
  const runner = randomUUID()
  const renew = (renewal: Omit<Renewal, "runner">) =>
    askRestart((routes) => routes.renew({ payload: { runner, ...renewal } }))
  const progress = yield* claim(runner, nodes, patience)
  const giveUp = renew({ stops: true }).pipe(
    Effect.timeout("5 seconds"),
    Effect.catch(() => note("the agents do not answer; they end this restart's drain after 20 s"))
  )
  yield* Effect.addFinalizer((exit) => (Exit.isSuccess(exit) ? Effect.void : Effect.asVoid(giveUp)))
  // A renewal that is refused shows at the next `save`, which comes before each command.
  yield* Effect.forkScoped(Effect.forever(Effect.delay(Effect.ignore(renew({})), renewInterval)))
  const drained = new Set<string>()
  const save = Effect.fnUntraced(function* (next: RestartProgress, limit: Duration.Duration) {
    const { unfinished } = yield* patiently(limit, renew({ progress: next }))
    // A leader of an earlier release drains only the first agent, so its answer counts.
    for (const agent of unfinished === undefined ? [] : drainsOf(unfinished)) {
      if (!drained.has(agent)) yield* awaitDrain(agent, limit)
      drained.add(agent)
    }
  })
  return { progress, save }
})

/**
 * A runner that was killed keeps its turn for a while, and is waited out. One that renews its turn is alive, and
 * refuses us.
 */
const claim = Effect.fnUntraced(function* (runner: string, nodes: ReadonlyArray<string>, limit: Duration.Duration) {
  let lastSilentMs = -1
  const isDecided = Effect.gen(function* () {
    const { by, silentMs } = (yield* askRestart((routes) => routes.show())).unfinished ?? {}
    if (silentMs === undefined || silentMs < lastSilentMs) return
    lastSilentMs = silentMs
    return yield* new NotYet({ reason: `${by} is restarting nodes, unless that command was killed` })
  })
  yield* patiently(limit, isDecided)
  const { unfinished } = yield* patiently(
    limit,
    askRestart((routes) => routes.claim({ payload: { runner, nodes } }))
  )
  const progress: RestartProgress = unfinished ?? { done: [], left: nodes }
  return progress
})
