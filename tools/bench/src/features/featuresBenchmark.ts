/** Times each feature through each of its interfaces, beside a peer or a baseline. */
import { CommandError } from "@coterie/tools-trials/harness/CommandError"
import { Effect } from "effect"

import type { BenchmarkReport } from "../harness/BenchmarkReport.ts"
import { forkProgram } from "../harness/forkProgram.ts"
import { failureOf, type Rounds } from "./compare.ts"
import type { FeatureOrder } from "./featureProcess.ts"
import { type FeatureName, features } from "./features.ts"
import { brokenRows, gapRows, gapTable, type Measured } from "./gaps.ts"

const names = Object.keys(features) as ReadonlyArray<FeatureName>

/** A scenario is a feature, such as `calls`, or one of its comparisons, such as `calls/single`. */
const chosen = (scenarios: ReadonlyArray<string>) =>
  [...Map.groupBy(scenarios, (scenario) => scenario.split("/")[0])].map(([first, own]) => {
    const name = names.find((known) => known === first)
    if (name === undefined) throw new CommandError(`no feature "${first}"; there are ${names.join(", ")}`)
    return { name, only: own.includes(name) ? undefined : own.map((scenario) => scenario.slice(name.length + 1)) }
  })

/** A feature that does not start, or whose process dies, gets one failed row. */
const measure = (order: FeatureOrder): Effect.Effect<ReadonlyArray<Measured>> =>
  forkProgram<FeatureOrder>(new URL("featureProcess.ts", import.meta.url), { name: order.name }).pipe(
    Effect.flatMap(({ ask }) => ask<ReadonlyArray<Measured> | string>(order)),
    Effect.scoped,
    Effect.catchCause((cause) => Effect.succeed(failureOf(cause))),
    Effect.map((reply) =>
      typeof reply === "string"
        ? [
            {
              scenario: order.name,
              through: "all",
              task: "",
              peer: "",
              ourSamples: [],
              peerSamples: [],
              failure: reply
            }
          ]
        : reply
    )
  )

/** Runs the features one after the other. Without scenarios, it runs all. */
export const featuresBenchmark = async (
  { rounds, scenarios, seed }: Rounds & { readonly scenarios: ReadonlyArray<string> },
  say: (line: string) => void
): Promise<BenchmarkReport> => {
  const orders = chosen(scenarios.length > 0 ? scenarios : names)
  say(`seed ${seed}`)
  const measured: Array<Measured> = []
  for (const order of orders) {
    const began = performance.now()
    measured.push(...(await Effect.runPromise(measure({ ...order, rounds, seed }))))
    say(`${order.name} took ${((performance.now() - began) / 1000).toFixed(0)} s`)
  }
  const rows = gapRows(measured)
  const legend = `Medians of ${rounds} rounds with \`--seed ${seed}\`. A gap is Coterie's cost divided by the other's. Growth is the cost at 10 N divided by the cost at N.`
  return { tables: [gapTable(rows), legend], data: { seed, rounds, rows }, broken: brokenRows(rows) }
}
