/** Has a node restart a voter that responds neither to its own agent nor to its group. */
import { Effect } from "effect"

import { messageOf } from "../../../runtime/engines/attempt.ts"
import { EventLog } from "../../../runtime/events/EventLog.ts"
import type { StepReply } from "../model/nodeCalls.ts"
import type { GroupSnapshot } from "../state/core/groupStatus.ts"
import type { GroupTools } from "./GroupTools.ts"

/** Call it with a fresh reading, which shows that the group has a leader without that voter. */
export const restartHung = Effect.fnUntraced(function* (
  { leader, members }: StepReply["reading"],
  { cluster, status: { group, progress, replicas } }: GroupSnapshot,
  { nodes, reports, token }: GroupTools
) {
  if (token === undefined || progress === undefined || leader === undefined) return
  const hung = replicas.find(
    ({ isBroken, isHung, name, node }) =>
      isHung === true &&
      isBroken !== true &&
      name !== leader &&
      members.some((one) => one.name === name && one.isVoter && !one.answers) &&
      progress.readAt - (progress.silentSince.get(name) ?? Infinity) >= cluster.replaceMillis &&
      cluster.nodes.get(node)?.state === "up" &&
      cluster.nodes.get(node)?.hasTurn === false
  )
  if (hung === undefined) return
  const { name, node } = hung
  const reason = yield* Effect.match(nodes.restartHung(node, { token, group, name }), {
    onSuccess: () => `${group}: restarted ${name}, which did not respond`,
    onFailure: (why) => `${group}: ${name} does not respond, and its restart has failed: ${messageOf(why)}`
  })
  yield* Effect.logWarning(reason, { event: "replicas.restart", group, replica: name })
  yield* (yield* EventLog).record({ _tag: "notice", notice: "ReplicasRestarting", reason })
  yield* reports.refresh(node, group)
})
