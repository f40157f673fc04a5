/** Which members hash their keys, and which of the hashes can be compared. */
import type { Unchecked } from "../../../EngineReading.ts"
import { listed } from "../../diagnosis/core/names.ts"
import { choiceOfLeader } from "../../raft/core/raftReading.ts"
import { type Digest, readBytesMax } from "../../raft/core/replicaComparison.ts"
import { namesOf } from "../../raft/core/wording.ts"
import type { EtcdFacts, EtcdRunning, EtcdView } from "./EtcdFacts.ts"

const currentOf = ({ running }: EtcdView) => running.filter(({ state }) => state === "current")

const isSmall = ({ last }: EtcdRunning): boolean => (last.status?.sizeBytes ?? Infinity) <= readBytesMax

/** The members that are caught up and small enough, and a revision that all of them have. */
export const toHash = (view: EtcdView) => {
  const small = currentOf(view).filter((member) => member.last.revision !== undefined && isSmall(member))
  return {
    members: small.length > 1 ? small : [],
    revision: String(Math.min(...small.map(({ last }) => last.revision ?? 0)))
  }
}

/** A hash also depends on the last compaction, and releases have changed what it covers. */
export const comparableHashes = ({ data, running }: EtcdFacts): ReadonlyArray<Digest> => {
  const hashes = running.flatMap(({ id, last, name }) => {
    const hash = data?.hashes.get(id)
    return hash === undefined ? [] : [{ name, value: hash.value, basis: `${hash.compacted} ${last.version}` }]
  })
  const [largest = []] = [...Map.groupBy(hashes, ({ basis }) => basis).values()].toSorted((a, b) => b.length - a.length)
  return largest.length > 1 ? largest : []
}

/** The members whose keys were not compared. A learner serves no read, so it has no revision to hash at. */
export const uncompared = (facts: EtcdFacts): ReadonlyArray<Unchecked> => {
  const current = currentOf(facts)
  const compared = namesOf(comparableHashes(facts))
  const left = current.filter(({ name }) => !compared.includes(name))
  if (left.length === 0) return []
  if (current.length === 1)
    return [
      {
        what: "whether the keys are undamaged",
        needs: "a second member that is caught up, to compare with",
        isLimit: true
      }
    ]
  const what = `whether the keys of ${listed(namesOf(left))} are undamaged and equal to the others'`
  const voters = current.filter((member) => member.isVoter && isSmall(member))
  // Hashes of different versions cannot be compared, and that must not hold up an upgrade.
  const isUnread = voters.length > 1 && voters.some(({ id }) => facts.data?.hashes.has(id) !== true)
  return left.some((member) => voters.includes(member))
    ? [
        {
          what,
          needs: `one version, no compaction under way and a response in time${isUnread ? "; with authentication, also the role root" : ""}`,
          ...(isUnread && { blocks: choiceOfLeader(facts) })
        }
      ]
    : [
        {
          what,
          needs: "a voter with at most 100 MB, or else etcdctl endpoint hashkv --cluster",
          isLimit: true
        }
      ]
}
