/** Drains and pins, as far as they concern the slots of a Valkey Cluster. */
import { fewOf } from "@coterie/election/rules"
import type { Decided } from "@coterie/rebalancer"
import { Effect } from "effect"

import { BalanceRefused, EngineUnavailable, NotThere } from "../../../api/problems.ts"
import type { Blocker } from "../../../engines/MemberRemover.ts"
import { slotCount } from "../../../engines/valkey/driver/core/slots.ts"
import { isFit } from "../../../engines/valkey/health/core/clusterTable.ts"
import { ownerOf, primaryIn, type Topology } from "../../../engines/valkey/health/core/topology.ts"
import { pinOfSlot, slotOfPin } from "../../drain/core/pins.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { clusterState } from "../clusterHealth.ts"
import { drainNotes, remainingShards, replicaNotes, undrainNotes } from "../core/drainNotes.ts"
import { serversNamed } from "../core/serverNames.ts"
import { drainedNames, drainingShards, type Drains, serversToDrain, shardsToDrain } from "../core/shardDrains.ts"
import { pinTarget } from "../core/slotPins.ts"
import { Slots } from "../Slots.ts"

/** The servers and the agents now. Fails with `EngineUnavailable`. */
const currentTopology = Slots.use(({ topology }) =>
  Effect.mapError(topology, ({ message }) => new EngineUnavailable({ detail: message }))
)

/** Whether the name is the address of a server. Fails with `NotThere` if no server answers. */
export const isServer = (name: string) =>
  Effect.mapBoth(currentTopology, {
    onFailure: ({ message }) => new NotThere({ detail: `${name} is not a member, and ${message}` }),
    onSuccess: (topology) => serversNamed(topology, name).length > 0
  })

/** What an order to drain the node would mean for the slots. Empty when this agent cannot see them. */
export const drainOutlook = Effect.fnUntraced(function* (drains: Drains, name: string) {
  const topology = yield* Effect.orElseSucceed(currentTopology, () => undefined)
  if (topology === undefined) return {}
  const refusal = yield* drainRefusal(topology, drains, name)
  // Only a drain that is still being considered needs these readings, and a wait asks twice a second.
  const isConsidered = !drains.drained.includes(name)
  const found = isConsidered && refusal === undefined ? yield* drainPrecheck(drains, name) : undefined
  const about = {
    name,
    client: yield* serverClient,
    fitReplicas: isConsidered ? yield* fitReplicas : new Set<string>()
  }
  return {
    servers: serversToDrain(topology, drains, name),
    refusal,
    notes: [
      ...(found?.blockers.map(sayBlocker) ?? []),
      ...(found?.warnings ?? []),
      ...drainNotes(topology, drains, about)
    ]
  }
})

/**
 * What would keep the node's slots from leaving. In mode `advise` the operator may move them by hand, so nothing
 * blocks.
 */
export const drainPrecheck = Effect.fnUntraced(
  function* (drains: Drains, name: string) {
    const slots = yield* Slots
    const shard = shardsToDrain(yield* currentTopology, drains, name).find((one) => one.slots > 0)
    const { blockers = [], unchecked = [] } = (shard && (yield* slots.checkDrain(shard.id, drains))) ?? {}
    const mode = yield* slots.problems.leaderMode
    return mode === "act"
      ? { blockers, warnings: unchecked }
      : { blockers: [], warnings: [...blockers.map(sayBlocker), ...unchecked] }
  },
  // The node's workloads report a cluster that does not answer.
  Effect.orElseSucceed(() => ({ blockers: [], warnings: [] }))
)

const sayBlocker = ({ problem, remedy }: Blocker): string => `${problem}: ${remedy}`

/**
 * A drain that is under way is never refused: its data counts twice while it moves, and its workloads say why it is
 * stuck.
 */
const drainRefusal = Effect.fnUntraced(function* (topology: Topology, drains: Drains, name: string) {
  const slots = yield* Slots
  const draining = drainingShards(topology, drains)
  const added = shardsToDrain(topology, drains, name).filter(({ id, slots }) => slots > 0 && !draining.has(id))
  if (added.length > 0 && remainingShards(topology, drains, added).length === 0)
    return "no other primary could take the slots; add a primary, or undrain one"
  // While a primary does not answer, its room is unknown. Each job checks it again.
  const refusals = yield* Effect.forEach(added, ({ id }) =>
    Effect.orElseSucceed(slots.drainRefusal(id, drains), () => undefined)
  )
  return refusals.find((refusal) => refusal !== undefined)
})

/** The names under which the node's server is drained; none when no server answers. */
export const drainedAs = (drains: Drains, name: string) =>
  Effect.match(currentTopology, {
    onFailure: () => [],
    onSuccess: (topology) => drainedNames(topology, drains, name)
  })

/** What the operator needs to know about the slots after an undrain. */
export const undrainOutlook = Effect.fnUntraced(function* (decided: Decided, name: string) {
  const topology = yield* Effect.orElseSucceed(currentTopology, () => undefined)
  return (
    topology && undrainNotes(topology, decided, { name, client: yield* serverClient, fitReplicas: yield* fitReplicas })
  )
})

const fitReplicas = Effect.map(
  clusterState("survey"),
  ({ table }) => new Set(table.flatMap(({ replicas }) => replicas.filter(isFit).map(({ id }) => id)))
)

const serverClient = Slots.use(({ servers }) => servers.client)

/** The pin that keeps a slot on the shard of a node, or without one where it is. `drains` are by default the leader's. */
export const slotPin = Effect.fnUntraced(function* (slot: number, name: string | undefined, drains?: Drains) {
  if (slot >= slotCount)
    return yield* new NotThere({ detail: `there is no slot ${slot}; slots are 0 to ${slotCount - 1}` })
  const topology = yield* currentTopology
  const shard = name === undefined ? ownerOf(topology.shards, slot) : serversNamed(topology, name)[0]?.shard
  const primary = shard && primaryIn(shard)
  if (shard === undefined || primary === undefined) {
    const wrong = name === undefined ? `no primary owns slot ${slot}` : `${name} names no server of a shard`
    const primaries = topology.shards.flatMap((known) => known.primary ?? []).toSorted()
    return yield* new NotThere({ detail: `${wrong}; the primaries are ${fewOf(primaries)}` })
  }
  if (drainingShards(topology, drains ?? (yield* (yield* Overrides).latest())).has(shard.id))
    return yield* new BalanceRefused({
      detail: `${primary.address} is drained and keeps no slots; undrain it, or choose another primary`
    })
  return { ...pinOfSlot(slot), node: pinTarget(primary) }
})

/** A sentence about the slot's pin, if it has one. */
export const pinNotes = (slot: number) =>
  Effect.map(
    Overrides.use((overrides) => overrides.latest()),
    ({ pins }) =>
      pins
        .filter((pin) => slotOfPin(pin) === slot)
        .map(({ node }) => `operators pinned it to the shard of ${node}, until coterie unpin slot ${slot}`)
  )

/**
 * The address of the primary in the shard of an agent or a server, with a note if that is a replica. Any other name
 * stays as it is.
 */
export const primaryNamed = (name: string) =>
  Effect.match(currentTopology, {
    onFailure: () => ({ primary: name, notes: [] }),
    onSuccess: (topology) => ({
      primary: serversNamed(topology, name)[0]?.shard.primary ?? name,
      notes: replicaNotes(topology, name)
    })
  })
