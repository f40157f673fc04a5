/** What the leader's view shows of members that do not answer themselves. */
import type { Progress } from "../../raft/core/RaftSurvey.ts"
import type { EtcdMetrics } from "./etcdMetrics.ts"

/** The leader's answers. */
export interface LeadersView {
  /** Its commit index when the inspection began. */
  readonly committed: number | undefined
  /** Its metrics, a few heartbeats apart. */
  readonly before: Pick<EtcdMetrics, "receivedBytes"> | undefined
  readonly after: Pick<EtcdMetrics, "receivedBytes"> | undefined
  /** Raft's progress of each member, by id. */
  readonly members: Readonly<Record<string, { readonly match: number; readonly state: string }>>
}

/** A member keeps up if it has stored all that was committed, and has sent messages since. Without writes, a member that hangs has every entry too. */
export const progressOf = ({
  after,
  before,
  committed = Infinity,
  members
}: LeadersView): ReadonlyMap<string, Progress> => {
  const isHeard = (id: string) =>
    (after?.receivedBytes.get(id) ?? 0) > (before?.receivedBytes.get(id) ?? Infinity)
  const progress = new Map<string, Progress>()
  for (const [id, { match, state }] of Object.entries(members)) {
    if (state === "StateSnapshot") progress.set(id, "getsSnapshot")
    else if (match >= committed && isHeard(id)) progress.set(id, "keepsUp")
  }
  return progress
}
