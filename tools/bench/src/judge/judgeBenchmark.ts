/** How often an exact solver beats the planner on small clusters, and how much more load the planner moves. */
import { resolve } from "node:path"
import { pathToFileURL } from "node:url"

import * as ours from "@coterie/rebalancer"
import { markdownTable } from "@coterie/tools-trials/harness/table"

import type { BenchmarkReport } from "../harness/BenchmarkReport.ts"
import { at, brokenRules, fullest, sum } from "./Cluster.ts"
import { judge, type Planner, type Verdict } from "./judge.ts"
import { judgeLargeClusters } from "./largeClusters.ts"
import { type Copied, leastCopied } from "./movedLoad.ts"
import { optionChances, randomCluster } from "./randomCluster.ts"

/** The planner may miss this part of the clusters. It misses about 1 %, and the count varies with the seeds. */
const missesMax = 0.02

/** How many times the solver's load the planner may move: in all clusters together, and in those of each kind. */
const movedMax = { all: 1.1, ofKind: 1.2 }

/** The solver needs a second or two to find the least moved load, so it does that for the first seeds only. */
const comparedMax = 220

interface Judged extends Omit<Verdict, "end"> {
  readonly seed: number
  /** Its options, and how it ends. */
  readonly kinds: ReadonlyArray<string>
  readonly least: Copied | undefined
}

const optionKinds = Object.keys(optionChances).map((option) => `with ${option}`)
const endKinds = ["ending balanced", "ending with a hot node"]

const judgeSeed = (planner: Planner, seed: number, mayCompare: boolean): Judged => {
  const drawn = randomCluster(seed)
  const { end, ...verdict } = judge(planner, drawn)
  const isCompared = mayCompare && verdict.judged === "balance" && brokenRules(end).length === 0
  return {
    ...verdict,
    seed,
    kinds: ["all", at(endKinds, Number(fullest(end) > 1.1)), ...drawn.options.map((option) => `with ${option}`)],
    least: isCompared ? leastCopied(drawn.cluster, end) : undefined
  }
}

export const judgeBenchmark = async (
  clusters: number,
  firstSeed: number,
  checkouts: ReadonlyArray<string>
): Promise<BenchmarkReport> => {
  const planners: Array<Planner> = [ours]
  for (const checkout of checkouts)
    planners.push((await import(pathToFileURL(resolve(checkout, "packages/rebalancer/src/index.ts")).href)) as Planner)
  const columns = planners.map((planner) =>
    Array.from({ length: clusters }, (_, index) => judgeSeed(planner, firstSeed + index, index < comparedMax))
  )
  const large = planners.map(judgeLargeClusters)
  const own = at(columns, 0)
  const table = (title: string, rows: ReadonlyArray<ReadonlyArray<string>>) =>
    markdownTable([title, "this checkout", ...checkouts], rows)
  const row = (name: string, cell: (verdicts: ReadonlyArray<Judged>) => number | string) => [
    name,
    ...columns.map((verdicts) => `${cell(verdicts)}`)
  ]
  const movedKinds = ["all", ...endKinds, ...optionKinds].filter((kind) => movedIn(own, kind).clusters > 0)
  const misses = own.flatMap(({ miss, seed }) => (miss === undefined ? [] : [`seed ${seed}: ${miss}`]))
  return {
    tables: [
      table(`seeds ${firstSeed} to ${firstSeed + clusters - 1}`, [
        row("misses", missesIn),
        ...optionKinds.map((kind) => row(kind, (verdicts) => missesIn(ofKind(verdicts, kind)))),
        ...["balance", "rules", "nothing"].map((kind) =>
          row(`judged on ${kind}`, (verdicts) => verdicts.filter(({ judged }) => judged === kind).length)
        ),
        row("with a finding of the checker", (all) => all.filter(({ findings }) => findings.length > 0).length),
        row("moves", (verdicts) => sum(verdicts.map(({ moves }) => moves)))
      ]),
      table(
        "moved load, against the solver's",
        movedKinds.map((kind) => row(kind, (verdicts) => sayMoved(movedIn(verdicts, kind))))
      ),
      table(
        "moved load with 100,000 replicas, against a lower bound",
        at(large, 0).map(({ name }, index) =>
          [name].concat(large.map((all) => `${at(all, index).ratio.toFixed(2)} in ${at(all, index).moves} moves`))
        )
      ),
      misses.join("\n")
    ],
    data: { verdicts: own, large: large[0] },
    broken: [
      ...(misses.length > missesMax * clusters ? [`the planner misses ${missesIn(own)} clusters`] : []),
      // Beside a hot node, the planner relieves the other nodes too, which the solver need not do.
      ...movedKinds
        .filter((kind) => kind !== endKinds[1])
        .flatMap((kind) => sayTooMuch(kind, movedIn(own, kind).ratio, kind === "all" ? movedMax.all : movedMax.ofKind)),
      ...at(large, 0).flatMap(({ name, ratio }) => sayTooMuch(name, ratio, movedMax.all)),
      ...own.flatMap(({ findings, seed }) => findings.map((finding) => `seed ${seed}: ${finding}`))
    ]
  }
}

const ofKind = (verdicts: ReadonlyArray<Judged>, kind: string) => verdicts.filter(({ kinds }) => kinds.includes(kind))

const missesIn = (verdicts: ReadonlyArray<Judged>): string =>
  `${verdicts.filter(({ miss }) => miss !== undefined).length} of ${verdicts.length}`

const movedIn = (verdicts: ReadonlyArray<Judged>, kind: string) => {
  const compared = ofKind(verdicts, kind).flatMap(({ copied, least }) => (least ? [{ copied, least }] : []))
  const total = (side: "copied" | "least", what: keyof Copied) => sum(compared.map((one) => one[side][what]))
  return {
    clusters: compared.length,
    ratio: total("copied", "load") / total("least", "load"),
    replicas: total("copied", "replicas"),
    solverReplicas: total("least", "replicas")
  }
}

const sayMoved = ({ clusters, ratio, replicas, solverReplicas }: ReturnType<typeof movedIn>): string =>
  `${ratio.toFixed(2)} in ${clusters} clusters; ${replicas} copies against ${solverReplicas}`

const sayTooMuch = (name: string, ratio: number, most: number): ReadonlyArray<string> =>
  ratio > most ? [`${name}: the planner moves ${ratio.toFixed(2)} times the least load; the target is ${most}`] : []
