/** Hands a group over through this agent's session with the engine. */
import { driverIdOf } from "@coterie/election/rules"
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { titleOf } from "../../engines/core/leadership.ts"
import { waiveIgnored } from "../../engines/core/waivers.ts"
import { EngineHealth } from "../../engines/EngineHealth.ts"
import { HandOverFailed } from "../../engines/HandOver.ts"
import { noteFailedHandOver } from "../../engines/noteFailedHandOver.ts"
import { OpenEngines } from "../../runtime/engines/OpenEngines.ts"
import { endingOfFailover, executor } from "../groups/executor.ts"
import { callersCause } from "../groups/transfer/requests.ts"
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
  const engines = yield* (yield* EngineHealth).inspect({ isThorough: true })
  for (const { name, prefix, session } of (yield* OpenEngines).all) {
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
    const membership = yield* Membership
    const run = Effect.tapError(
      Effect.suspend(() => handOver.run(move)),
      (failure) =>
        failure.kind === "unknown" && handOver.choosesSuccessor === true
          ? noteFailedHandOver(membership, group, failure.detail)
          : Effect.void
    )
    const leader = yield* (yield* executor).handOver({
      group: group.rule === "promotion" ? group.name : prefix + driverIdOf(group),
      to,
      choosesSuccessor: handOver.choosesSuccessor,
      acceptsUnchecked: acceptUnchecked,
      ignored: ignore,
      read: Effect.succeed({ reading, group }),
      cause: yield* callersCause,
      fromTerm: group.term,
      // Writes may be paused, so the handover must end even if its caller is gone.
      send: Effect.uninterruptible(run),
      endingOf: endingOfFailover(() => undefined)
    })
    return { leader, warnings }
  }
  return yield* new HandOverFailed({ kind: "notNow", detail: `this agent cannot hand ${title} over now` })
})
