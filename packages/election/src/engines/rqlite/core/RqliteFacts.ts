/** What the rules know about an rqlite cluster. */
import { type RaftFacts, raftFacts } from "../../raft/core/RaftFacts.ts"
import type { ClusterView, RunningMember } from "../../raft/core/view/ClusterView.ts"
import type { DataReading, RqliteState, RqliteSurvey } from "../RqliteSurvey.ts"

/** The members and their states. */
export type RqliteView = ClusterView<RqliteState>
/** A node that answered. */
export type RqliteRunning = RunningMember<RqliteState>

export interface RqliteFacts extends RaftFacts<RqliteState> {
  readonly data: ReadonlyArray<DataReading> | undefined
}

export const rqliteFacts = (survey: RqliteSurvey): RqliteFacts => ({
  ...raftFacts(survey, verifiesHosts),
  data: survey.data
})

const verifiesHosts = ({ counters }: RqliteState): boolean =>
  counters?.flags !== undefined &&
  counters.flags["node-no-verify"] !== "on" &&
  !("node-verify-server-name" in counters.flags)

/** A healthy cluster may be in many transient states for this long. */
export const momentMillis = 300

/** The Raft address of a leader that the node follows, and does not list. */
export const foreignLeaderOf = ({ health, leader, members }: RqliteState): string | undefined =>
  leader === undefined || members.some(({ id }) => id === leader) ? undefined : health?.leaderAddress

/** Whether the node cannot connect to the leader that it follows. */
export const isCutFromLeader = ({ id, last: { leader = id, links } }: RqliteRunning): boolean =>
  leader !== id && (links.get(leader) ?? "up") !== "up"

/** The nodes that are caught up, and gave their status. */
export const currentOf = ({ running }: RqliteView): ReadonlyArray<RqliteRunning> =>
  running.filter(({ last, state }) => state === "current" && last.health !== undefined)
