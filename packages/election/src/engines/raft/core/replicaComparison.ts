/** Compares the data of the members' replicas. No engine does that by default. */
import type { NodeState } from "../RaftSurvey.ts"
import type { ClusterView } from "./view/ClusterView.ts"

/** Reading a larger database would slow its clients down, and would not end in time. */
export const readBytesMax = 100e6

/** A digest of one member's replica. Digests are comparable only if they stand for the same position in the log. */
export interface Digest {
  readonly name: string
  readonly value: string
}

/**
 * The members outside the largest group of equal digests, and that group; nothing if all are equal. Of two such groups,
 * the leader's counts.
 */
export const differingReplicas = ({ leader }: ClusterView<NodeState>, digests: ReadonlyArray<Digest>) => {
  const weight = (same: ReadonlyArray<string>) => 2 * same.length + Number(same.includes(leader?.name ?? ""))
  const [others = [], ...odd] = [...Map.groupBy(digests, ({ value }) => value).values()]
    .map((same) => same.map(({ name }) => name))
    .toSorted((a, b) => weight(b) - weight(a))
  return odd.length === 0 ? [] : [{ members: odd.flat(), others }]
}

/** Adds the evidence to a case of differing data. */
export const withWitnesses = <Case extends { readonly others: ReadonlyArray<string> }>(found: Case) => ({
  ...found,
  evidence: { kind: "differs" as const, witnesses: found.others }
})
