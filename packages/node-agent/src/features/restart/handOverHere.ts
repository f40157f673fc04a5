/** Hands a group over through this agent's session with the engine. */
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { titleOf } from "../../engines/core/leadership.ts"
import { whyNoHandover } from "../../engines/core/mayLead.ts"
import { waiveIgnored } from "../../engines/core/waivers.ts"
import { EngineHealth } from "../../engines/EngineHealth.ts"
import { HandOverFailed } from "../../engines/HandOver.ts"
import { noteFailedHandOver } from "../../engines/noteFailedHandOver.ts"
import { OpenEngines } from "../../runtime/engines/OpenEngines.ts"
import { qualified } from "./core/nodesOf.ts"
import type { HandOverReport, HandOverRequest } from "./responses.ts"

const schema = "hand-over/v1"

/** A failure is part of the report. */
export const handOverHere = (request: typeof HandOverRequest.Type) =>
  Effect.match(attempt(request), {
    onSuccess: (outcome): typeof HandOverReport.Type => ({ schema, ...outcome }),
    onFailure: ({ detail, kind }): typeof HandOverReport.Type => ({ schema, failure: { kind, detail } })
  })

const attempt = Effect.fnUntraced(function* ({
  acceptUnchecked,
  dryRun,
  ignore,
  title,
  to
}: typeof HandOverRequest.Type) {
  const engines = yield* (yield* EngineHealth).thorough
  for (const { name, session } of (yield* OpenEngines).all) {
    const { handOver } = session()
    const reading = engines.find((engine) => engine.name === name)?.reading
    const group = reading?.groups.find((one) => titleOf(qualified(engines, name, one)) === title)
    if (handOver === undefined || reading === undefined || group?.leader === undefined) continue
    const warnings: Array<string> = []
    const move = {
      reading: waiveIgnored(reading, ignore),
      group,
      to,
      acceptsUnchecked: acceptUnchecked,
      ignored: ignore,
      warn: (sentence: string) => Effect.sync(() => void warnings.push(sentence))
    }
    if (dryRun) return { unchecked: yield* handOver.check?.(move) ?? Effect.succeed([]) }
    if (group.leader === to) return { leader: to }
    const detail = whyNoHandover({ ...move, choosesSuccessor: handOver.choosesSuccessor })
    if (detail !== undefined) return yield* new HandOverFailed({ kind: "notNow", detail })
    // Writes may be paused, so the handover must end even if its caller is gone.
    const membership = yield* Membership
    const run = Effect.tapError(handOver.run(move), (failure) =>
      failure.kind === "unknown" && handOver.choosesSuccessor === true
        ? noteFailedHandOver(membership, group, failure.detail)
        : Effect.void
    )
    return { leader: yield* Effect.uninterruptible(run), warnings }
  }
  return yield* new HandOverFailed({ kind: "notNow", detail: `this agent cannot hand ${title} over now` })
})
