/** Turns SWIM's notices about a member that the cluster does not accept into an error. */
import { Effect, Schema, Stream } from "effect"

import { Membership } from "../Membership.ts"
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

/** Fails once this member is refused. A seed's refusal counts only while this member knows no other, because that seed may be the one at fault. */
export const awaitRefusal: Effect.Effect<void, MemberRefused, Membership | Swim> = Effect.gen(function* () {
  const { members, self } = yield* Membership
  yield* Stream.runForEach(
    (yield* Swim).notices,
    Effect.fnUntraced(function* (notice) {
      const reason = notice._tag === "JoinFailed" ? notice.reason : undefined
      if (notice._tag === "Superseded" || reason === "name_conflict") {
        const detail = `another process has the id ${self}; give each process its own self`
        return yield* new MemberRefused({ reason: "name_conflict", detail })
      }
      if (notice._tag === "JoinFailed" && reason === "refused" && (yield* members).length === 1) {
        const remedy = remedies.get(notice.refusal ?? "")
        const detail = remedy === undefined ? notice.detail : `${notice.detail}; ${remedy}`
        return yield* new MemberRefused({ reason, detail })
      }
    })
  )
})
