/** What the rules know about an etcd cluster. */
import { type RaftFacts, raftFacts } from "../../raft/core/RaftFacts.ts"
import type { ClusterView, RunningMember } from "../../raft/core/view/ClusterView.ts"
import type { ListedMember } from "../../raft/RaftSurvey.ts"
import type { EtcdData, EtcdState, EtcdSurvey } from "../EtcdSurvey.ts"

/** The members and their states. */
export type EtcdView = ClusterView<EtcdState>
/** A member that answered. */
export type EtcdRunning = RunningMember<EtcdState>

export interface EtcdFacts extends RaftFacts<EtcdState> {
  /** `etcdctl` would need credentials or certificates. */
  readonly needsCredentials: boolean
  readonly data: EtcdData | undefined
}

export const etcdFacts = (survey: EtcdSurvey): EtcdFacts => ({
  ...raftFacts(survey, () => true),
  needsCredentials: survey.hasLogin === true || survey.local.startsWith("https:"),
  data: survey.data
})

/** The quota in bytes; undefined if it is not known, and infinite if there is none. */
export const quotaOf = ({ metrics, status }: EtcdState): number | undefined => {
  const quota = metrics?.quotaBytes ?? status?.quotaBytes
  return quota !== undefined && quota <= 0 ? Infinity : quota
}

/** Shares of a limit from which it is a note, and a problem. */
export const noteShare = 0.8
export const problemShare = 0.9

/** A member publishes its client URLs when it first joins. */
export const hasNotJoined = ({ id, name, origin }: Pick<ListedMember, "id" | "name" | "origin">): boolean =>
  origin === undefined && id === name
