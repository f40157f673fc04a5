/** Makes a drain wait for the shards of a node, and says why they stay. */
import type { ClusterSnapshot } from "@coterie/rebalancer"
import { Effect } from "effect"

import { sentencesOf } from "../../../core/sentencesOf.ts"
import { Overrides } from "../../drain/Overrides.ts"
import type { Workload } from "../../drain/responses.ts"
import { Workloads } from "../../drain/Workloads.ts"
import { copiesOn, describeStranded, isLastNode, strandedOn } from "../core/drainedShards.ts"
import { type BalanceProgress, ShardBalance } from "./ShardBalance.ts"

const kind = "shards"

/** A node of the placement can be drained although it has no agent. */
export const registerShardWorkloads = Effect.gen(function* () {
  const { progress, read } = yield* ShardBalance
  const { decisions } = yield* Overrides
  const hindrance =
    decisions === undefined
      ? Effect.succeed({ stays: "shards leave a drained node only if the agents can store drains" })
      : Effect.map(progress, hindranceIn)
  const holding = (snapshot: ClusterSnapshot, node: string): Effect.Effect<ReadonlyArray<Workload>> => {
    const count = copiesOn(snapshot, node)
    if (count === 0) return Effect.succeed([])
    const held = { kind, name: String(count), count }
    const stranded = strandedOn(snapshot, node)
    // While some can leave, the drain goes on.
    return stranded.length === count
      ? Effect.succeed([{ ...held, stays: describeStranded(stranded)[0] }])
      : Effect.map(hindrance, (why) => [{ ...held, ...why }])
  }
  yield* (yield* Workloads).register({
    kind,
    isCounted: true,
    on: (node) =>
      Effect.matchEffect(read, {
        onSuccess: (snapshot) => holding(snapshot, node),
        // A node whose shards cannot be counted must not be taken for empty.
        onFailure: ({ detail }) =>
          Effect.succeed([{ kind, name: "unknown", waitsFor: `the placement cannot be read: ${detail}` }])
      }),
    lastFor: (node, leaving) =>
      Effect.match(read, {
        onSuccess: (snapshot) => (isLastNode(snapshot, node, leaving) ? "the rebalancer's shards" : undefined),
        onFailure: () => undefined
      }),
    otherNodes: {
      hint: "a node of the rebalancer's placement can be drained too",
      has: (name) =>
        Effect.match(read, {
          onSuccess: ({ nodes }) => nodes.some(({ id }) => id === name),
          onFailure: () => false
        })
    }
  })
})

const hindranceIn = (progress: BalanceProgress | undefined): Pick<Workload, "stays" | "waitsFor"> => {
  if (progress === undefined) return { waitsFor: "the agents have no leader that answers; see coterie status" }
  const { problems } = sentencesOf(progress.findings)
  return progress.mode === "act"
    ? { waitsFor: problems[0] }
    : {
        stays: [...problems, "rebalancer.mode is advise: coterie rebalance apply moves them"].join("; ")
      }
}
