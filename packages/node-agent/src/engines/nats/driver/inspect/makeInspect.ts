/** Inspects a NATS cluster: asks what `core/nextQuestions.ts` wants to know, and has the answers judged. */
import { type ConsensusGroups, type InspectOptions, Unauthorized, Unavailable } from "@coterie/election"
import { during } from "@coterie/election/driver"
import { monotonicMillis } from "@coterie/membership"
import { Clock, Duration, Effect, Schema } from "effect"

import { type Memory, remember } from "../core/memory.ts"
import { needsSecondPoll, planSearch, refusalOf } from "../core/nextQuestions.ts"
import { judge } from "../diagnosis.ts"
import type { Driver } from "../driver.ts"
import { type NatsLook, NatsSurvey } from "../NatsSurvey.ts"
import type { Inquiry } from "./askJetStream.ts"
import { searchPorts } from "./searchPorts.ts"
import { takeLook } from "./takeLook.ts"

/** A forbidden request is tried again after this time. */
const forbiddenMillis = 600_000
/** A deletion, or a new stream, reaches every current copy within this time. */
const gapMillis = 1000

export const makeInspect = (driver: Driver): NonNullable<ConsensusGroups["Service"]["inspect"]> => {
  let memory: Memory = { servers: new Map() }
  const { denied, optional } = unlessForbidden()
  return Effect.fnUntraced(
    function* ({ onAnswers, readsData = false, timeout }: InspectOptions) {
      const startMillis = yield* monotonicMillis
      // The rest is for the rules, and for the caller.
      const endMillis = startMillis + 0.92 * Duration.toMillis(timeout)
      const left = Effect.map(monotonicMillis, (now) => Duration.millis(Math.max(1, endMillis - now)))
      const looking = Effect.map(takeLook({ driver, left, optional }, memory), (look): NatsLook => ({
        ...look,
        denied: denied(),
        hasSystemLogin: driver.options.system !== undefined
      }))
      const look = yield* looking
      const refusal = refusalOf(look)
      if (refusal !== undefined)
        return yield* new (refusal.isOfLogin ? Unauthorized : Unavailable)({ detail: refusal.detail })
      const atMillis = yield* Clock.currentTimeMillis
      const first = judge({ atMillis, look, isThorough: readsData })
      const plan = planSearch(look, first, readsData)
      const search = plan && (yield* searchPorts(plan, yield* left))
      const later =
        needsSecondPoll(first) && Duration.toMillis(yield* left) > 2 * gapMillis
          ? yield* Effect.delay(looking, gapMillis)
          : undefined
      const survey: NatsSurvey = { atMillis, look, isThorough: readsData, search, later }
      onAnswers?.(Schema.encodeSync(Schema.toCodecJson(NatsSurvey))(survey))
      const reading = (search ?? later) === undefined ? first : judge(survey)
      memory = remember(memory, look, reading, startMillis)
      return reading
    },
    during("inspect", "*")
  )
}

const unlessForbidden = () => {
  const forbiddenUntil = new Map<string, number>()
  const optional: Inquiry["optional"] = (kind, request) =>
    Effect.flatMap(monotonicMillis, (now) => {
      if (now < (forbiddenUntil.get(kind) ?? 0)) return Effect.undefined
      forbiddenUntil.delete(kind)
      return request.pipe(
        Effect.tapErrorTag("Unauthorized", ({ detail }) =>
          // Credentials that were refused are tried again at once.
          Effect.sync(() => forbiddenUntil.set(kind, now + (/permission/i.test(detail) ? forbiddenMillis : 0)))
        ),
        Effect.orElseSucceed(() => undefined)
      )
    })
  return { optional, denied: () => [...forbiddenUntil.keys()].toSorted() }
}
