/** Makes a drain wait for the shards of a node, and says why they stay. */
import { Effect } from "effect"

import { Overrides } from "../drain/Overrides.ts"
import type { Workload } from "../drain/responses.ts"
import { Workloads } from "../drain/Workloads.ts"
import { copiesOn } from "./core/drainedShards.ts"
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
  const holding = (count: number): Effect.Effect<ReadonlyArray<Workload>> =>
    count === 0
      ? Effect.succeed([])
      : Effect.map(hindrance, (why) => [{ kind, name: String(count), count, ...why }])
  yield* (yield* Workloads).register({
    kind,
    isCounted: true,
    on: (node) =>
      Effect.matchEffect(read, {
        onSuccess: (snapshot) => holding(copiesOn(snapshot, node)),
        // A node whose shards cannot be counted must not be taken for empty.
        onFailure: ({ detail }) =>
          Effect.succeed([{ kind, name: "unknown", waitsFor: `the placement cannot be read: ${detail}` }])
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
  if (progress === undefined)
    return { waitsFor: "the agents have no leader that answers; see coterie status" }
  return progress.mode === "act"
    ? { waitsFor: progress.problems[0] }
    : { stays: "rebalancer.mode is advise: coterie rebalance apply moves them" }
}
