/** Deals with a voter that hangs: first its port is closed, and after `replaceAfter` its node restarts it. */
import { Effect } from "effect"

import { EventLog } from "../../../runtime/events/EventLog.ts"
import { messageOf } from "../../../system/attempt.ts"
import type { StepReply } from "../model/nodeCalls.ts"
import type { CoordinatedGroup, GroupSnapshot } from "../state/core/groupStatus.ts"
import type { GroupTools } from "./GroupTools.ts"

/** How long a port stays closed. Each reading of the group renews that, and readings are at most 20 s apart. */
const forMillis = 60_000

/**
 * Sends clients away from a voter that hangs. Its kernel still accepts their connections, so they would never try
 * another machine.
 *
 * The voter must have missed this reading and the one before, and its own agent's poll. A majority must respond, so
 * that an overloaded group never loses all of its ports.
 */
export const closeHungPorts = Effect.fnUntraced(function* (
  { leader, members }: StepReply["reading"],
  { group, progress, replicas }: CoordinatedGroup,
  { nodes: { closePort }, token }: GroupTools
) {
  if (closePort === undefined || token === undefined || leader === undefined) return
  const voters = members.filter(({ isVoter }) => isVoter)
  const unreachable = voters.filter(({ answers }) => !answers).map(({ name }) => name)
  if (2 * unreachable.length >= voters.length) return
  for (const { isRunning, name, node, view } of replicas)
    if (isRunning && view === undefined && unreachable.includes(name) && progress?.unreachableSince.has(name) === true)
      yield* closePort(node, { group, name, token, forMillis, isHung: true })
})

/**
 * Has a node restart a voter that responds neither to its own agent nor to its group. The reading must be fresh,
 * because it shows that the group has a leader without that voter.
 */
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
      progress.readAt - (progress.unreachableSince.get(name) ?? Infinity) >= cluster.replaceMillis &&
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
