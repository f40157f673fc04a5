/**
 * With a custom host, the operator recovers a replica with the engine's own tools. `coterie group recover` then makes
 * its cluster the group.
 */
import { Effect } from "effect"

import { messageOf } from "../../../system/attempt.ts"
import type { ReplicaRequest } from "../model/coordinatorCalls.ts"
import { keepsMajority, newIdentity, theVoters } from "../model/core/identity.ts"
import { asRecovery, beganWithRecovery } from "../model/core/lifecycle/codec.ts"
import { refuse } from "../model/errors.ts"
import { confirmedBy } from "../reconciler/core/confirm.ts"
import { readingRequest } from "../reconciler/core/facts.ts"
import type { GroupTools } from "../reconciler/GroupTools.ts"
import { announce } from "../reconciler/recordStep.ts"
import type { GroupSnapshot } from "../state/core/groupStatus.ts"
import { isMeant } from "./preconditions.ts"
import { storeIdentity } from "./storeIdentity.ts"
import { writesGivenUp } from "./survivors.ts"

export const acceptRecovery = Effect.fnUntraced(function* (
  request: ReplicaRequest,
  snapshot: GroupSnapshot,
  tools: GroupTools
) {
  const { status, cluster } = snapshot
  const { conflicts, group, identity, latestIdentity, replicas } = status
  const { by, dryRun, node: from } = request
  if (from === undefined)
    return yield* refuse("recover a replica with the engine's own tools, and name its node with --from")
  const named = replicas.filter(isMeant(request, status))
  const node = named[0]?.node
  if (node === undefined) return yield* refuse(`no responding node reports a replica of group ${group} on ${from}`)
  if (cluster.nodes.get(node)?.keepsRecords !== true)
    return yield* refuse(`the agent on ${node} keeps no records; give it the same keys and election as the others`)
  const advice = "first recover it with the engine's own tools, so that it runs and has a leader"
  if (!named.some(({ isRunning }) => isRunning))
    return yield* refuse(`the replica on ${from} is not running; ${advice}`)
  const { reading } = yield* Effect.mapError(tools.nodes.step(node, readingRequest(snapshot)), (failure) =>
    refuse(`${node} cannot read group ${group} (${messageOf(failure)}); ${advice}`)
  )
  const confirmed = confirmedBy(reading, cluster)
  const survivor = named.find(({ name, view }) => view !== undefined && confirmed.voters.includes(name))
  if (survivor === undefined)
    return yield* refuse(
      `the cluster that ${node} reaches has ${theVoters(confirmed.voters)}, and not the replica on ${from}; if ${node} runs two replicas of the group, stop the other one`
    )
  const isDone =
    identity !== undefined &&
    beganWithRecovery(identity) &&
    !conflicts.has(survivor.name) &&
    keepsMajority(identity.voters, confirmed.voters)
  const change = { group, id: identity?.id, replica: survivor.name, isDone }
  if (isDone) return { ...change, sentences: [`${survivor.name} already belongs to the recovered group ${group}`] }
  const lost = writesGivenUp(confirmed.members, status)
  const sentences = [
    `group ${group} continues from ${survivor.name}, with ${theVoters(confirmed.voters)}`,
    ...lost.flatMap((loss) => [
      loss,
      "Coterie stops those replicas when they appear, and keeps their data until you discard them"
    ])
  ]
  if (dryRun === true) return { ...change, sentences }
  const recovered = asRecovery(newIdentity(confirmed, latestIdentity, yield* tools.records.origin))
  yield* storeIdentity(group, recovered, tools)
  yield* announce(`${group}: ${by} recovered it from ${from}`)
  return { ...change, id: recovered.id, isDone: true, sentences }
})
