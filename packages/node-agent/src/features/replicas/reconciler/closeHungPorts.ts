/**
 * Sends clients away from a voter that hangs. Its kernel still accepts their connections, so they would never try
 * another machine.
 */
import { Effect } from "effect"

import type { StepReply } from "../model/nodeCalls.ts"
import type { CoordinatedGroup } from "../state/core/groupStatus.ts"
import type { GroupTools } from "./GroupTools.ts"

/** Each reading of the group renews it, and those are at most 20 s apart. */
const forMillis = 60_000

/**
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
  const silent = voters.filter(({ answers }) => !answers).map(({ name }) => name)
  if (2 * silent.length >= voters.length) return
  for (const { isRunning, name, node, view } of replicas)
    if (isRunning && view === undefined && silent.includes(name) && progress?.silentSince.has(name) === true)
      yield* closePort(node, { group, name, token, forMillis, isHung: true })
})
