/**
 * What is known about a cluster beyond its servers and their replication: its slots, its bus, and the addresses that it
 * announces.
 */
import type { AgentMarks, ClusterNode, Follower, ServerAnswer, SurveyedServer } from "../../ClusterSurvey.ts"
import type { Answer, Answering, Server, ServerFacts, Shard } from "./serverFacts.ts"
import type { OwnerOf, Ranges } from "./slotRanges.ts"

/**
 * One server of a cluster. Its name is its address, or the start of its id if it has none of its own; `decommission`
 * takes both.
 */
export interface ClusterServer extends Server, Pick<SurveyedServer, "twinAddress" | "wrongAddress" | "zone"> {
  readonly answer: (Answer & ServerAnswer) | undefined
  /** Its own line of `CLUSTER NODES`, or else the newest that another server has. */
  readonly node: ClusterNode
  /** How each other server that answers sees it. */
  readonly opinions: ReadonlyArray<Opinion>
  /** Whether the cluster would let it take over by itself. */
  readonly mayFailOver: boolean
  /** Of an unreachable server: where it answers instead, found in its primary's list of replicas. */
  readonly replicatesFrom: string | undefined
  /** Whether a server without `cluster-enabled` answers at its address. */
  readonly isStandalone: boolean
  /** Whether the address that it announces cannot be reached from here, although all is well between the servers. */
  readonly isOutOfReach: boolean
  readonly marks: AgentMarks | undefined
}

/** How one server sees another. */
export interface Opinion {
  /** The id of the server that holds the opinion. */
  readonly of: string
  readonly node: ClusterNode
  /** For how long its ping has been unanswered. */
  readonly waitedMillis: number
  /** It has marked the other as failing or failed, or has dropped its address, after which it pings it no more. */
  readonly isMarkedFailed: boolean
}

/** A primary that owns slots, and the servers that should follow it. */
export interface ClusterShard extends Shard<ClusterServer> {
  /** Such as `0-5460`. */
  readonly name: string
  readonly ranges: Ranges
}

/** What the rules about a cluster see. */
export interface ClusterFacts extends ServerFacts<ClusterServer> {
  /** In the order of their slots. */
  readonly shards: ReadonlyArray<ClusterShard>
  readonly ownerOf: OwnerOf
  /** Whom each server that answers takes for the owners. */
  readonly slotMaps: ReadonlyArray<{ readonly server: Answering<ClusterServer>; readonly ownerOf: OwnerOf }>
  /** All slots, in pieces that have one owner in each of the maps. */
  readonly slotPieces: Ranges
  readonly followers: ReadonlyArray<Follower>
  /** The configured address, if the cluster does not announce it. */
  readonly entryAddress: string | undefined
}
