/** Waits for the outcome of a join, and turns a final refusal into an error. */
import { Effect, Schedule, Schema, Stream } from "effect"

import { Membership } from "../Membership.ts"
import { seedIsLeaving } from "../swim/core/joining/seedFailure.ts"
import { Swim } from "../swim/Swim.ts"

/** The cluster does not accept this process as a member. Retrying with the same options does not help. */
export class MemberRefused extends Schema.TaggedError<MemberRefused>()("MemberRefused", {
  /** `refused`: a seed has another key, cluster name or version, or no room. `name_conflict`: a live member has this id. */
  reason: Schema.Literals(["refused", "name_conflict"]),
  detail: Schema.String
}) {
  override get message(): string {
    return `the cluster refused this member: ${this.detail}`
  }
}

/** What to change, by the code with which a seed refuses. */
const remedies = new Map([
  ["unknown_key", "give all members the same keys"],
  ["mode", "set keys on all members, or plaintext on all"],
  ["label", "give all members the same cluster name"]
])

/**
 * Both effects judge by the node's state. A notice only prompts that, because notices may be dropped or come before the
 * subscription.
 */
export const watchAdmission = Effect.gen(function* () {
  const { members, self } = yield* Membership
  const { health, notices } = yield* Swim
  let hasMetOwnCluster = false
  let isReported = false

  /**
   * Whether an attempt has ended. A seed's refusal counts only until this member meets its own cluster, because then
   * that seed is at fault.
   */
  const check = Effect.gen(function* () {
    const { joinFailure, lastJoin, phase } = yield* health
    if (phase === "superseded") {
      const detail = `another process has the id ${self}; give each process its own self`
      return yield* new MemberRefused({ reason: "name_conflict", detail })
    }
    hasMetOwnCluster ||= joinFailure?.refusal === seedIsLeaving || (yield* members).length > 1
    if (lastJoin !== "refused" || joinFailure === undefined || hasMetOwnCluster) return lastJoin !== undefined
    const remedy = remedies.get(joinFailure.refusal ?? "")
    const detail = remedy === undefined ? joinFailure.detail : `${joinFailure.detail}; ${remedy}`
    if (!joinFailure.isCurable) return yield* new MemberRefused({ reason: "refused", detail })
    if (isReported) return true
    isReported = true
    // An error, so that a wrong key shows without a logger.
    yield* Effect.logError(`a seed refused this member, which stays alone until another seed responds: ${detail}`)
    return true
  })

  return {
    /** Ends with the first attempt to join, which the protocol's stream timeout limits. */
    firstAttempt: Effect.repeat(check, {
      schedule: Schedule.spaced("10 millis"),
      until: (hasEnded) => hasEnded
    }),
    /** Fails once this member is refused. */
    untilRefused: Stream.runForEach(notices, () => check)
  }
})
