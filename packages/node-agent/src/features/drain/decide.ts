/** Decides about the whole cluster in the name of who asks. */
import { listed } from "@coterie/election/rules"
import { Membership } from "@coterie/membership"
import type { Decided, Decision } from "@coterie/rebalancer"
import { DateTime, Effect, Schedule } from "effect"

import { Caller } from "../../api/Caller.ts"
import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { leaderUnavailable, MutationRefused, NotThere } from "../../api/problems.ts"
import { asOf } from "../../api/responses.ts"
import { nameOfPin, type Pin } from "./core/pins.ts"
import { describeDecision } from "./describeOverride.ts"
import { storeFailure } from "./intents/Intents.ts"
import { Overrides } from "./Overrides.ts"
import type { OverridesReport } from "./responses.ts"

/** A decision without who asks for it and why. */
type Wanted = Decision extends infer D ? (D extends Decision ? Omit<D, "by" | "reason"> : never) : never

/** What is decided then; it is confirmed. */
export const decide = Effect.fnUntraced(function* (wanted: Wanted) {
  const decisions = yield* changeableDecisions
  return yield* Effect.mapError(decisions.decide({ ...wanted, ...(yield* askedBy) }), storeFailure)
})

/** Another operator's change may come between the check and the write. The check is then repeated. */
export const recheck = Schedule.upTo(Schedule.jittered(Schedule.spaced("50 millis")), { duration: "5 seconds" })

/** Who asks and why, as a decision records it. */
export const askedBy = Caller.useSync(({ reason, who }) => ({
  by: who.slice(0, 128),
  ...(reason === undefined ? {} : { reason: reason.slice(0, 256) })
}))

/** The decisions. Fails with `MutationRefused` where the agents keep none. */
export const changeableDecisions = Overrides.use(({ required }) =>
  Effect.mapError(required, (detail) => new MutationRefused({ detail }))
)

/** Decides, and answers the request with all overrides. */
export const override = (wanted: Wanted) => Effect.flatMap(decide(wanted), overridesAnswer)

/** Removes a pin, and answers like `override`. Fails with `NotThere` if there is no such pin. */
export const unpin = Effect.fnUntraced(function* (place: { readonly space: string; readonly shard: number }) {
  const decided = yield* Effect.mapError((yield* changeableDecisions).read, leaderUnavailable)
  return yield* decided.pins.some(({ shard, space }) => space === place.space && shard === place.shard)
    ? override({ _tag: "unpin", ...place })
    : notPinned(place, decided)
})

/** Says that there is no such pin, and which pins there are. */
export const notPinned = (place: Omit<Pin, "node">, { pins }: Decided): NotThere => {
  const others = pins.length === 0 ? "there are no pins" : `current pins: ${listed(pins.map(nameOfPin))}`
  return new NotThere({ detail: `${nameOfPin(place)} is not pinned; ${others}` })
}

/** The overrides as an answer of the API. */
export const overridesAnswer = Effect.fnUntraced(function* (decided: Decided) {
  const { drained, paused, pins, record, version } = decided
  return jsonAnswer({
    schema: "steering/v1",
    node: (yield* Membership).self,
    asOf: yield* asOf,
    version,
    drained,
    pins,
    ...(paused === null ? {} : { pausedUntil: timeOf(paused.untilMillis) }),
    record: record.map(({ atMillis, decision }) => ({
      at: timeOf(atMillis),
      decision: describeDecision(decision),
      action: decision._tag,
      node: "node" in decision ? decision.node : undefined,
      who: decision.by,
      reason: decision.reason
    }))
  } satisfies OverridesReport)
})

const timeOf = (millis: number): string => DateTime.formatIso(DateTime.makeUnsafe(millis))
