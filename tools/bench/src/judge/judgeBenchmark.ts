/** How often an exact solver beats the planner on small clusters, by option. */
import { resolve } from "node:path"
import { pathToFileURL } from "node:url"

import * as ours from "@coterie/rebalancer"
import { markdownTable } from "@coterie/tools-trials/harness/table"

import type { BenchmarkReport } from "../harness/BenchmarkReport.ts"
import { sum } from "./Cluster.ts"
import { judge, type Planner, type Verdict as Judged } from "./judge.ts"
import { type Option, optionChances, randomCluster } from "./randomCluster.ts"

type Verdict = Judged & { readonly seed: number; readonly options: ReadonlyArray<Option> }

/** The planner may miss this part of the clusters. */
const missesMax = 0.01

export const judgeBenchmark = async (
  clusters: number,
  firstSeed: number,
  checkouts: ReadonlyArray<string>
): Promise<BenchmarkReport> => {
  const judgeAll = (planner: Planner) =>
    Array.from({ length: clusters }, (_, index): Verdict => {
      const drawn = randomCluster(firstSeed + index)
      return { seed: firstSeed + index, options: drawn.options, ...judge(planner, drawn) }
    })
  const own = judgeAll(ours)
  const columns = [own]
  for (const checkout of checkouts) {
    const entry = pathToFileURL(resolve(checkout, "packages/rebalancer/src/index.ts"))
    columns.push(judgeAll((await import(entry.href)) as Planner))
  }
  const row = (name: string, cell: (verdicts: ReadonlyArray<Verdict>) => number | string) => [
    name,
    ...columns.map((verdicts) => `${cell(verdicts)}`)
  ]
  const table = markdownTable(
    [`seeds ${firstSeed} to ${firstSeed + clusters - 1}`, "this checkout", ...checkouts],
    [
      row("misses", missesIn),
      ...Object.keys(optionChances).map((option) =>
        row(`with ${option}`, (verdicts) =>
          missesIn(verdicts.filter(({ options }) => options.includes(option as Option)))
        )
      ),
      ...["balance", "rules", "nothing"].map((kind) =>
        row(`judged on ${kind}`, (verdicts) => verdicts.filter(({ judged }) => judged === kind).length)
      ),
      row("with a finding of the checker", (verdicts) => verdicts.filter(({ findings }) => findings.length > 0).length),
      row("moves", (verdicts) => sum(verdicts.map(({ moves }) => moves)))
    ]
  )
  const misses = own.flatMap(({ miss, seed }) => (miss === undefined ? [] : [`seed ${seed}: ${miss}`]))
  return {
    tables: [table, misses.join("\n")],
    data: { verdicts: own },
    broken: [
      ...(misses.length > missesMax * clusters ? [`the planner misses ${missesIn(own)} clusters`] : []),
      ...own.flatMap(({ findings, seed }) => findings.map((finding) => `seed ${seed}: ${finding}`))
    ]
  }
}

const missesIn = (verdicts: ReadonlyArray<Verdict>): string =>
  `${verdicts.filter(({ miss }) => miss !== undefined).length} of ${verdicts.length}`
