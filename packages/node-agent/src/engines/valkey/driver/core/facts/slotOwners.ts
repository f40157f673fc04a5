/** Which server each of the servers considers the owner of a slot. */
import { countSlots, slotCount } from "../slots.ts"
import type { ClusterFacts, ClusterServer } from "./ClusterFacts.ts"
import { type Answering, fieldOf } from "./serverFacts.ts"
import { cutAt, ownersBy } from "./slotRanges.ts"

/** The map of each server that answers, and all slots in pieces that have one owner in each map. */
export const readSlotMaps = (
  servers: ReadonlyArray<ClusterServer>,
  answering: ClusterFacts["answering"]
): Pick<ClusterFacts, "slotMaps" | "slotPieces"> => {
  const slotMaps = answering
    .filter(({ answer }) => answer.nodes.length > 0)
    .map((server) => ({ server, ownerOf: ownersBy(server.answer.nodes) }))
  const nodes = [...servers.map(({ node }) => node), ...answering.flatMap(({ answer }) => answer.nodes)]
  return { slotMaps, slotPieces: cutAt(nodes.flatMap(({ slots }) => slots)) }
}

/** The first server that answers, if the servers form no cluster: they have no slots, or it is alone with some. */
export const strayServer = ({
  answering: [first],
  servers,
  shards: [shard]
}: ClusterFacts): Answering<ClusterServer> | undefined => {
  const owned = countSlots(shard?.ranges ?? [])
  const isCluster = owned === slotCount || (owned > 0 && servers.length > 1)
  // While it loads its data, it may tell nothing about its slots.
  return isCluster || first?.answer.nodes.length === 0 ? undefined : first
}

/** Since 8.4, Redis neither counts nor lists the keys of a slot that the server does not own. */
export const hidesUnownedKeys = ({ answer: { summary } }: Answering): boolean =>
  summary.version.startsWith("Redis") && summary.version.localeCompare("Redis 8.4", "en", { numeric: true }) >= 0

/** Whether the server refuses commands on keys, because of the state of the cluster. */
export const saysClusterDown = ({ answer }: ClusterServer): boolean => fieldOf(answer, "cluster_state") === "fail"

/**
 * The same where the server does not say so, for lack of the right `+cluster|info`: it refuses once it reaches no
 * majority of the primaries.
 */
export const refusesKeys = (server: Answering<ClusterServer>): boolean => {
  if (fieldOf(server.answer, "cluster_state") !== undefined) return saysClusterDown(server)
  const primaries = server.answer.nodes.filter(({ slots }) => slots.length > 0)
  return 2 * primaries.filter(({ flags }) => !flags.some((flag) => flag.startsWith("fail"))).length <= primaries.length
}
