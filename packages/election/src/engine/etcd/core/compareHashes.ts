/** Which members hash their keys, and what the hashes show. */
import type { Checked } from "../../raft/core/certificateFindings.ts"
import type { ClusterView, RunningMember } from "../../raft/core/clusterView.ts"
import { differingCopies, readBytesMax } from "../../raft/core/copyComparison.ts"
import { listed, namesOf } from "../../raft/core/raftReading.ts"
import type { EtcdState } from "../EtcdSurvey.ts"

type View = ClusterView<EtcdState>

interface Hash {
  readonly member: RunningMember<EtcdState>
  readonly value: string
  /** The revision of its last compaction. */
  readonly compacted: string | undefined
}

const currentOf = ({ running }: View) => running.filter(({ state }) => state === "current")

/** The members that are caught up and small enough, and a revision that all of them have. */
export const toHash = (view: View) => {
  const small = currentOf(view).filter(
    ({ last }) => last.revision !== undefined && (last.status?.sizeBytes ?? Infinity) <= readBytesMax
  )
  return {
    members: small.length > 1 ? small : [],
    revision: String(Math.min(...small.map(({ last }) => last.revision ?? 0)))
  }
}

/** A hash also depends on the last compaction, and releases have changed what it covers. */
export const compareHashes = (view: View, hashes: ReadonlyArray<Hash>): Checked => {
  const [compared = []] = [
    ...Map.groupBy(hashes, ({ compacted, member }) => `${compacted} ${member.last.version}`).values()
  ]
    .filter(({ length }) => length > 1)
    .toSorted((a, b) => b.length - a.length)
    .map((same) => same.map(({ member: { name }, value }) => ({ name, value })))
  const current = namesOf(currentOf(view))
  const left = current.filter((name) => !namesOf(compared).includes(name))
  const unchecked =
    current.length > 1
      ? {
          what: `whether the keys of ${listed(left)} are undamaged and equal to the others'`,
          needs:
            "the role root, one version, no compaction under way, at most 100 MB and an answer in time; or else etcdctl endpoint hashkv --cluster"
        }
      : {
          what: "whether the keys are undamaged",
          needs: "a second member that is caught up, to compare with"
        }
  return {
    findings: differingCopies(view, compared, {
      code: "etcd.diverged",
      evidence: () => "their keys have different hashes at the same revision"
    }),
    unchecked: left.length === 0 ? [] : [unchecked]
  }
}
