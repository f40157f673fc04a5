/** Decides from the nodes' reports alone where a group's clients may go. */
import { isDeleted } from "../../model/core/groupIds.ts"
import { isLater } from "../../model/core/identity.ts"
import { isQuarantined } from "../../model/core/membershipRecord.ts"
import type { GroupIdentity } from "../../model/records.ts"
import type { DeletedIds } from "../../model/RegistryEntry.ts"
import type { ReportedReplica } from "./ClusterState.ts"

interface Reported {
  readonly replicas: ReadonlyArray<ReportedReplica>
  /** An old report still tells of a recovery, but not of what runs now. */
  readonly isCurrent: boolean
}

export type Located =
  | { readonly _tag: "unknown" | "founding" }
  | {
      readonly _tag: "found"
      readonly id: string | undefined
      readonly voters: ReadonlyArray<ReportedReplica>
    }

const isFounding = ({ record, spec }: ReportedReplica) => spec !== undefined && record?.wanted === undefined

export const locateGroup = (reports: ReadonlyArray<Reported>, deleted: DeletedIds): Located => {
  const alive = ({ replicas }: Reported) => replicas.filter((replica) => !isDeleted(replica, deleted))
  const all = reports.flatMap(alive)
  if (all.length === 0) return { _tag: "unknown" }
  let identity: GroupIdentity | undefined
  for (const { record } of all)
    if (record?.identity !== undefined && (identity === undefined || isLater(record.identity, identity)))
      identity = record.identity
  const isVoter = ({ name, record, view }: ReportedReplica) =>
    identity === undefined
      ? view?.voters.includes(name) === true
      : identity.voters.includes(name) &&
        !identity.discarded.includes(name) &&
        record?.joined?.id === identity.id
  const voters = all.filter(isVoter)
  if (voters.length > 0 && voters.every(isFounding)) return { _tag: "founding" }
  const current = new Set(reports.filter(({ isCurrent }) => isCurrent).flatMap(alive))
  const serving = voters.filter((one) => current.has(one) && one.isRunning && !isQuarantined(one.record))
  return { _tag: "found", id: identity?.id, voters: serving }
}
