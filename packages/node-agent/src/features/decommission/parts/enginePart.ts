/** One step of an engine's own remover. */
import { Effect } from "effect"

import { blocked, type Consent, type Execute, type Mode, type PartReport } from "../../../engines/MemberRemover.ts"
import type { OpenEngine } from "../../../runtime/engines/OpenEngines.ts"
import type { EngineIntent } from "../../drain/intents/Operation.ts"
import { MemberDrivers } from "../MemberDrivers.ts"
import { cause } from "./groupPart.ts"

/** What to do when the agent that leads cannot reach an engine at all. */
export const backendRemedy = "give every voter the backend"

/** The engine's remover, with the latest credentials. Fails with a blocker. */
export const removerOf = ({ remover }: OpenEngine) =>
  Effect.mapError(remover, ({ detail, key }) => ({
    problem: detail,
    remedy: `correct ${key}, and run coterie reload`
  }))

/** Takes one fresh reading, and at most one step. */
export const stepInEngine = Effect.fnUntraced(
  function* ({ engine, intent }: EngineIntent, consent: Consent, mode: Mode, token?: number) {
    const { executor, fence, primaries, removing } = yield* MemberDrivers
    const found = removing.find(({ name }) => name === engine) ?? removing.find(({ kind }) => kind === engine)
    const remover = found && (yield* removerOf(found))
    if (remover === undefined) return blocked(`the agent that leads has no backend ${engine}`, backendRemedy)
    // A custom engine's remover may send its changes by itself.
    if (mode !== "check") yield* fence(token)
    const execute: Execute = Effect.fnUntraced(function* ({ handover, send }) {
      const change = executor.sendChange(send, handover?.to, {
        group: handover?.group.name ?? engine,
        read: Effect.succeed(handover),
        acceptsUnchecked: consent.acceptsUnchecked,
        cause,
        fence: fence(token)
      })
      const shards = yield* primaries
      if (handover === undefined || shards === undefined) return yield* change
      // The servers show no move between two of its jobs, so only the agents can keep a failover away from it.
      return yield* shards.exclusively(
        handover.to,
        change.pipe(Effect.catch(({ problem }) => Effect.succeed({ _tag: "NotYet", detail: problem } as const)))
      )
    })
    return yield* remover.step(intent, consent, mode, execute)
  },
  Effect.catch(({ problem, remedy }) => Effect.succeed<PartReport>(blocked(problem, remedy)))
)
