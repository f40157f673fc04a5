/** Starts the feature `members`. */
import { Membership, type NodeId } from "@coterie/membership"
import { Effect, Layer, Result } from "effect"

import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { NotThere } from "../../api/problems.ts"
import { serve } from "../../api/Routes.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { MemberListApi, MembersGroup } from "./api.ts"
import { membersReport } from "./membersReport.ts"
import { type ForceLeaveReport, MemberNotDead } from "./responses.ts"

export const membersLayer = Layer.effectDiscard(
  Effect.gen(function* () {
    const { self: node } = yield* Membership
    yield* serve(MemberListApi, { members: () => Effect.map(membersReport, (report) => jsonAnswer(report)) })
    yield* serve(MembersGroup, {
      forceLeave: ({ params: { id } }) =>
        Effect.map(forceLeave(id), (was) =>
          jsonAnswer({ schema: "force-leave/v1", node, member: id, was } satisfies ForceLeaveReport)
        )
    })
  })
)

/** Says what the member was; one that has left may be asked for again. */
const forceLeave = Effect.fnUntraced(function* (id: NodeId) {
  const { swim } = yield* PeerNetwork
  if (swim === undefined)
    return yield* new NotThere({
      detail: "without SWIM membership.peers lists the members: remove the node from that list on all other nodes"
    })
  const outcome = yield* Effect.result(swim.forceLeave(id))
  if (Result.isSuccess(outcome)) {
    yield* Effect.logInfo("a dead member was marked as left", { event: "member.force_leave", member: id })
    return "dead" as const
  }
  const { message, state } = outcome.failure
  switch (state) {
    case "left":
      return state
    case "unknown":
      return yield* new NotThere({ detail: `${id} is not a known member; see coterie members` })
    case "alive":
    case "suspect":
      return yield* new MemberNotDead({
        detail: `${message}; ${remedy(id === (yield* Membership).self)}`,
        state
      })
  }
})

const remedy = (isSelf: boolean): string =>
  isSelf
    ? "that is this node, which leaves when its agent is stopped"
    : "stop its agent so that it leaves, or wait until it is dead"
