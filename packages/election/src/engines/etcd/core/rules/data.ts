/** Members whose keys differ. etcd compares them only if it is told to. */
import { listed } from "../../../diagnosis/core/names.ts"
import { rule } from "../../../diagnosis/core/rule.ts"
import { differingReplicas, withWitnesses } from "../../../raft/core/replicaComparison.ts"
import { namesOf, reconciling } from "../../../raft/core/wording.ts"
import type { EtcdFacts } from "../EtcdFacts.ts"
import { comparableHashes } from "../hashes.ts"

/** A linearizable read never returns a lower revision than one that ended before it began. */
const byRevision = ({ running }: EtcdFacts) => {
  const read = running.filter(({ last, millisBetween }) => millisBetween !== undefined && last.revision !== undefined)
  const earlier = Math.max(0, ...read.map(({ first }) => first.revision ?? 0))
  const low = read.filter(({ last }) => (last.revision ?? 0) < earlier)
  const high = read.filter((member) => !low.includes(member))
  const [few, many] = low.length > high.length ? [high, low] : [low, high]
  return low.length === 0
    ? []
    : [{ members: namesOf(few), others: namesOf(many), sign: "the same log has led to different revisions" }]
}

const byHash = (facts: EtcdFacts) =>
  differingReplicas(facts, comparableHashes(facts)).map(({ members, others }) => ({
    members,
    others,
    sign: "their keys have different hashes at the same revision"
  }))

export const diverged = rule({
  code: "etcd.diverged",
  level: "problem",
  impairs: "copy",
  detect: (facts: EtcdFacts) => [...byRevision(facts), ...byHash(facts)].slice(0, 1).map(withWitnesses),
  summary: ({ members, others, sign }) =>
    `the data of ${listed(members)} differs from that of ${listed(others)}: ${sign}`,
  remedy: ({ members }, facts) => `compare them with etcdctl endpoint hashkv --cluster; ${reconciling(facts, members)}`,
  page: {
    meaning:
      "A member's data differs from that of the others, so clients get different answers from different members.",
    seen: "Linearizable reads return different revisions, which needs permission to read the key `coterie/reads`. `check` also has each member hash a database of up to 100 MB, for at most 1.5 s by default. With authentication, that needs the role `root`.",
    remedy:
      "Compare the members with `etcdctl endpoint hashkv --cluster`, and back up both sides. Replace the member with the wrong data. If the minority has the right data, restore the whole cluster from it."
  }
})
