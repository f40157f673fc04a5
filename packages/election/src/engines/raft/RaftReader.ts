/** What a survey needs of an engine that runs Raft. */
import type { Duration, Effect } from "effect"

import type { EngineTls } from "../optionFields.ts"
import type { Reason } from "../transferLeadership.ts"
import type { Answers, ClusterView, MemberView } from "./core/view/ClusterView.ts"
import type { LeaderReport, ListedMember, NodeState, PeerPort, WatchedLink } from "./RaftSurvey.ts"

/** Asks the members that a node has listed; `self` is that node's id. */
export type Follow = (members: ReadonlyArray<ListedMember>, self: string | undefined) => Effect.Effect<void>

/** What an engine supplies. */
export interface RaftReader<State extends NodeState, Data = unknown> {
  /** Origin of the configured node. */
  readonly local: string
  readonly tls: EngineTls | undefined
  /** Asks a node everything. Runs `follow` as soon as it has the node's list, even if other requests hang. */
  readonly ask: (origin: string, timeout: Duration.Duration, follow: Follow) => Effect.Effect<State, Reason>
  /** Asks a node for what changes within seconds. */
  readonly askAgain: (origin: string, before: State, timeout: Duration.Duration) => Effect.Effect<State, Reason>
  /**
   * Origins that no node has announced, each with a peer address that the node there must have or list. A reader with
   * credentials must not guess.
   */
  readonly guess?: ((view: ClusterView<State>) => ReadonlyMap<string, string>) | undefined
  /** What a node without members is waiting for, and what to check. */
  readonly whyNotJoined?: (state: State) => string
  /** Asks a member's peer port who is there. */
  readonly askPeerPort?: (member: MemberView<State>, timeout: Duration.Duration) => Effect.Effect<PeerPort | undefined>
  /** Asks the leader how far the members with these ids are. */
  readonly askLeader?: (
    leader: Answers<State>,
    ids: ReadonlyArray<string>,
    timeout: Duration.Duration
  ) => Effect.Effect<LeaderReport | undefined>
  /** Watches the links that the members report as up, but that may carry nothing. */
  readonly watchLinks?: (
    view: ClusterView<State>,
    timeout: Duration.Duration
  ) => Effect.Effect<ReadonlyArray<WatchedLink>>
  /** Whether one of the engine's rules needs another answer to be sure. */
  readonly isUnsure: (view: ClusterView<State>) => boolean
  /** The second poll follows the first at once, because a healthy cluster needs it and gains nothing by a pause. */
  readonly pollsAgainAtOnce?: boolean
  /** Reads the members' data, so that damage and differences show. */
  readonly askData: (
    view: ClusterView<State>,
    timeout: Duration.Duration,
    isFileDamaged?: (member: string) => Effect.Effect<boolean | undefined>
  ) => Effect.Effect<Data>
}
