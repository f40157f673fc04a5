/** The slots that sit on a node, and why they stay there though it is drained. */
import { Effect } from "effect"

import type { AgentBlocks } from "../AgentBlocks.ts"
import type { Holding } from "../api/steeringResponses.ts"
import { remainingShards } from "./core/drainNotes.ts"
import { serverLabel, serversNamed } from "./core/serverNames.ts"
import { type Drains, recordedServers, shardsDrainedBy, shardsTakenOver } from "./core/shardDrains.ts"
import type { Shard, Topology } from "./core/topology.ts"
import type { SlotBalance } from "./SlotBalance.ts"

type Blocks = AgentBlocks["Service"]

/** Where this agent cannot tell, the result is a holding without a count, so that nobody takes the node for empty. */
export const slotHoldings = Effect.fnUntraced(function* (
  blocks: Blocks,
  drains: Drains,
  name: string
): Effect.fn.Return<ReadonlyArray<Holding>> {
  const { balance, membership } = blocks
  const members = yield* membership.members
  const server = members.find(({ id }) => id === name)?.metadata[serverLabel]
  if (balance === undefined)
    return server === undefined
      ? []
      : unknown(`${membership.self} has no Valkey backend; ask ${name}'s agent`)
  const shards = yield* Effect.result(balance.shards)
  if (shards._tag === "Failure") return unknown(shards.failure.message)
  const topology = { shards: shards.success, members }
  const isListed = serversNamed(topology, name).length > 0
  if (!isListed && topology.shards.every(({ slots }) => slots === 0))
    return unknown(`the server of ${membership.self} belongs to no cluster with slots; ask another agent`)
  if (!isListed && server !== undefined && recordedServers(drains, name) === undefined)
    return unknown(
      `the cluster does not list the server of ${name} (${server}); start it, or correct backend.url`
    )
  const emptied = shardsDrainedBy(topology, drains, name).filter(({ slots }) => slots > 0)
  const takenOver = shardsTakenOver(topology, drains, name)
  return [
    ...holding(
      emptied,
      emptied.length === 0 ? undefined : yield* whySlotsStay(blocks, balance, drains, name)
    ),
    ...holding(
      takenOver,
      `${name} became a primary after it was drained; coterie drain ${name} moves its slots`
    )
  ]
})

/** Why the shards cannot be emptied; undefined when they can. */
export const drainRefusal = (
  topology: Topology,
  drains: Drains,
  emptied: ReadonlyArray<Shard>
): Effect.Effect<string | undefined> =>
  Effect.succeed(
    emptied.some(({ slots }) => slots > 0) && remainingShards(topology, drains, emptied).length === 0
      ? "no other primary could take the slots; add a primary, or undrain one"
      : undefined
  )

const whySlotsStay = Effect.fnUntraced(function* (
  { decisions }: Blocks,
  balance: SlotBalance,
  _drains: Drains,
  _name: string
) {
  if (decisions === undefined) return "slots only leave a drained node with election.strategy: leased"
  if (balance.mode !== "act") return "rebalancer.mode is advise: coterie rebalance apply moves them"
  return yield* Effect.undefined
})

const holding = (shards: ReadonlyArray<Shard>, stays: string | undefined): ReadonlyArray<Holding> => {
  const count = shards.reduce((sum, { slots }) => sum + slots, 0)
  return count === 0
    ? []
    : [{ kind: "slots", name: String(count), count, ...(stays === undefined ? {} : { stays }) }]
}

const unknown = (stays: string): ReadonlyArray<Holding> => [
  { kind: "slots", name: "an unknown number of", stays }
]
