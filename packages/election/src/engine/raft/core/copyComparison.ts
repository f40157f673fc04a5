/** Compares the members' copies by what each was found to hold. No engine does that by default. */
import type { Finding } from "../../../EngineReading.ts"
import type { NodeState } from "../RaftSurvey.ts"
import type { ClusterView } from "./clusterView.ts"
import { listed, namesOf, reconciling } from "./raftReading.ts"

/** Reading a larger database would slow its clients down, and would not end in time. */
export const readBytesMax = 100e6

/** A digest of one member's copy. Digests are comparable only if they stand for the same position in the log. */
export interface Digest {
  readonly name: string
  readonly value: string
}

/** Names the members outside the largest group of equal digests. Of two such groups, the leader's counts. */
export const differingCopies = (
  view: ClusterView<NodeState>,
  digests: ReadonlyArray<Digest>,
  { code, evidence }: { readonly code: string; readonly evidence: (odd: Digest, usual: Digest) => string }
): ReadonlyArray<Finding> => {
  const weight = (same: ReadonlyArray<Digest>) =>
    2 * same.length + Number(same.some(({ name }) => name === view.leader?.name))
  const [usual = [], ...others] = [...Map.groupBy(digests, ({ value }) => value).values()].toSorted(
    (a, b) => weight(b) - weight(a)
  )
  const odd = others.flat()
  if (odd[0] === undefined || usual[0] === undefined) return []
  return [
    {
      code,
      level: "problem",
      impairs: "copy",
      members: namesOf(odd),
      summary: `the data of ${listed(namesOf(odd))} differs from that of ${listed(namesOf(usual))}: ${evidence(odd[0], usual[0])}`,
      remedy: reconciling(view, namesOf(odd))
    }
  ]
}
