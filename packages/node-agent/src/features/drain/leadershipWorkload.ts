/** The work that sits on a node, and would leave with a drain. */
import { Effect } from "effect"

import type { AgentBlocks } from "../../AgentBlocks.ts"
import { hasVote } from "../../config/voters.ts"
import { besideOf } from "../groups/core/planNodes.ts"
import { handsOver } from "../locality/evacuation.ts"
import type { Drains } from "../slots/core/shardDrains.ts"
import { slotHoldings } from "../slots/slotWorkloads.ts"
import type { Holding } from "./responses.ts"

type Blocks = AgentBlocks["Service"]

/** What sits on a member, as far as this agent sees. Only about its own node it says why something stays. */
export const holdingsOf = Effect.fnUntraced(function* (
  blocks: Blocks,
  drains: Drains,
  member: string
): Effect.fn.Return<ReadonlyArray<Holding>> {
  return [
    ...(yield* leadershipOn(blocks, drains, member)),
    ...(yield* groupsLedBeside(blocks, member)),
    ...(yield* slotHoldings(blocks, drains, member)),
    ...(yield* shardsOn(blocks, member))
  ]
})

const leadershipOn = Effect.fnUntraced(function* (
  { config, election, membership }: Blocks,
  { drained }: Drains,
  member: string
): Effect.fn.Return<ReadonlyArray<Holding>> {
  if (election === undefined || (yield* election.leadership).leader !== member) return []
  const holding = { kind: "leadership", name: "agents" } as const
  if (!drained.includes(member)) return [holding]
  const others = (yield* membership.members).filter(({ id }) => id !== member)
  // An agent that is alone leads nobody, so a drain has nothing to wait for.
  if (others.length === 0) return []
  const hasSuccessor = others.some(
    ({ id, state }) =>
      (state === "alive" || state === "suspect") && hasVote(config, id) && !drained.includes(id)
  )
  return [hasSuccessor ? holding : { ...holding, stays: "no other agent can lead: start or undrain a voter" }]
})

const groupsLedBeside = Effect.fnUntraced(function* (
  { locality, membership, store }: Blocks,
  member: string
) {
  if (store === undefined) return []
  const beside = besideOf(yield* membership.members)
  const handsNothingOver = member === membership.self && locality !== undefined && !handsOver(locality)
  return (yield* store.situation).groups.flatMap(({ group, replicas }): ReadonlyArray<Holding> => {
    const leader = replicas.find(({ role }) => role === "leader")
    if (leader === undefined) return []
    const hasAgent = leader.agents.length > 0
    const isHere = leader.agents.includes(member) || (!hasAgent && beside(leader)?.id === member)
    if (!isHere) return []
    const kind = "group"
    if (!hasAgent)
      return [{ kind, name: group, stays: `nobody moves what ${leader.id} leads: start its agent` }]
    return [{ kind, name: group, ...(handsNothingOver ? { stays: byHand } : {}) }]
  })
})

const byHand =
  "this agent hands nothing over (locality.mode, locality.policy): coterie leader GROUP --transfer NODE does"

/** Shards that a member's own process runs, by name. */
const shardsOn = Effect.fnUntraced(function* ({ shards }: Blocks, member: string) {
  const spaces = yield* Effect.orElseSucceed(shards?.spaces ?? Effect.succeed([]), () => [])
  return spaces.flatMap(({ name, processes }): ReadonlyArray<Holding> => {
    const count = processes
      .filter(({ node }) => node === member)
      .reduce((sum, process) => sum + process.shards, 0)
    return count === 0 ? [] : [{ kind: "shards", name: `${count} of ${name}`, count }]
  })
})
