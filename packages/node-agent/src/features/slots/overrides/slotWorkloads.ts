/** The slots that sit on a node, and why they stay there though it is drained. */
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { noServer, serverLabel } from "../../../core/labels.ts"
import type { Shard } from "../../../engines/valkey/health/core/topology.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { Overrides } from "../../drain/Overrides.ts"
import type { Workload } from "../../drain/responses.ts"
import { serversNamed } from "../core/serverNames.ts"
import { type Drains, recordedServers, shardsDrainedBy, shardsTakenOver } from "../core/shardDrains.ts"
import { unknownSlots } from "../core/unknownSlots.ts"
import { Slots } from "../Slots.ts"

/**
 * If this agent cannot count the slots, the result is a workload without a count, so that the node is not considered
 * empty.
 */
export const slotWorkloads = Effect.fnUntraced(function* (
  drains: Drains,
  name: string
): Effect.fn.Return<ReadonlyArray<Workload>, never, AgentElection | Membership | Overrides | Slots> {
  const balance = yield* Slots
  const membership = yield* Membership
  const members = yield* membership.members
  const server = members.find(({ id }) => id === name)?.metadata[serverLabel]
  if (server === noServer && recordedServers(drains, name) === undefined) return []
  const shards = yield* Effect.result(balance.cluster.shards)
  if (shards._tag === "Failure") return unknownSlots(shards.failure.message)
  const topology = { shards: shards.success, members }
  const isListed = serversNamed(topology, name).length > 0
  if (!isListed && topology.shards.every(({ slots }) => slots === 0))
    return unknownSlots(`the server of ${membership.self} belongs to no cluster with slots; ask another agent`)
  if (!isListed && server !== undefined && recordedServers(drains, name) === undefined)
    return unknownSlots(`the cluster does not list the server of ${name} (${server}); start it, or correct backend.url`)
  const emptied = shardsDrainedBy(topology, drains, name).filter(({ slots }) => slots > 0)
  const takenOver = shardsTakenOver(topology, drains, name)
  const stays = `${name} became a primary after it was drained; coterie drain ${name} moves its slots`
  return [
    ...(emptied.length === 0 ? [] : [{ ...holding(emptied), ...(yield* hindrance(balance)) }]),
    ...(takenOver.length === 0 ? [] : [{ ...holding(takenOver), stays }])
  ]
})

/** What keeps drained slots where they are: for good, or for now. */
const hindrance = Effect.fnUntraced(function* ({ problems, settings }: Slots["Service"]) {
  const { decisions } = yield* Overrides
  const { election } = yield* AgentElection
  const membership = yield* Membership
  if (decisions === undefined || election === undefined)
    return {
      stays: "slots leave a drained node only if the agents can store drains; coterie drain says why they cannot"
    }
  const problem = yield* problems.current
  if (problem?.isStuck === true) return { stays: problem.sentence }
  const { leader } = yield* election.leadership
  if ((yield* problems.leaderMode) !== "act") {
    const where = settings().mode === "act" ? ` on ${leader}, which leads the agents` : ""
    return { stays: `rebalancer.mode is advise${where}: coterie rebalance apply moves the slots` }
  }
  if (leader === undefined) return { waitsFor: "the agents have no leader; coterie status says what to start" }
  const labels = (yield* membership.members).find(({ id }) => id === leader)?.metadata
  if (labels?.[serverLabel] === undefined)
    return {
      waitsFor: `${leader} leads the agents and names no Valkey server; give it the backend`
    }
  return { waitsFor: problem?.sentence }
})

const holding = (shards: ReadonlyArray<Shard>): Workload => {
  const count = shards.reduce((sum, { slots }) => sum + slots, 0)
  return { kind: "slots", name: String(count), count }
}
