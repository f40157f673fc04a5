/** Runs every scenario many times and sums up what each strategy showed. */
import { changingVoters, missedFirstList, runVoters } from "../voters/run.ts"
import { anyDeploy, runAnyDeploy } from "./anyDeploy.ts"
import { deploys, runDeploy } from "./deploys.ts"
import type { ElectionMeasure } from "./measure.ts"
import { runRollout, waitingRollout } from "./rollouts.ts"
import { runElection, strategies, type Strategy, timing } from "./run.ts"
import { type Scenario, scenarios } from "./scenarios.ts"

/** One scenario under one strategy, over all seeds. */
export interface ElectionRow {
  readonly scenario: string
  readonly nodes: number
  readonly strategy: Strategy
  readonly runs: number
  /** Mean per run. */
  readonly dualMasterMillis: number
  /** Share of the time without a leader. */
  readonly noMasterShare: number
  /** Mean and 99th percentile of the longest time without a leader after the fault. */
  readonly gapMeanMillis: number
  readonly gapP99Millis: number
  readonly fencedViolations: number
  /** First run with two leaders, a broken invariant or a fenced violation: its seed and what was wrong. */
  readonly failure: FailedRun | undefined
  /** First run in which the nodes did not agree on the leader after the faults had ended. */
  readonly disagreement: FailedRun | undefined
  /**
   * Runs that fail by the documented limit of the leased quorum: a copied node behind a cut. They are not counted as
   * `failure`.
   */
  readonly copiesBehindCut: ReadonlyArray<FailedRun>
}

/** A run in which something was wrong. */
interface FailedRun {
  readonly seed: number
  readonly reason: string
}

/** What to run; every scenario, three and five nodes and every strategy unless narrowed. */
export interface ElectionReportOptions {
  readonly runs: number
  readonly firstSeed: number
  readonly scenario?: string | undefined
  readonly nodes?: number | undefined
  readonly strategy?: Strategy | undefined
}

/** What was wrong with a run, or undefined. */
export const failureOf = (measure: ElectionMeasure): string | undefined =>
  measure.broken ?? (measure.fencedViolations > 0 ? "the fenced resource accepted one token from two nodes" : undefined)

/**
 * Whether a run first failed while a copied node ran behind a cut. Votes that were lent behind the cut last for one
 * more lease. A lease in a store has no such limit.
 */
export const isKnownLimit = (strategy: Strategy, { copyBehindCutAgoMillis = Infinity }: ElectionMeasure): boolean =>
  strategy === "leased" && copyBehindCutAgoMillis <= timing.leaseMillis

const sum = (values: ReadonlyArray<number>): number => values.reduce((total, value) => total + value, 0)

const summarize = (
  measures: ReadonlyArray<ElectionMeasure>,
  row: Pick<ElectionRow, "scenario" | "nodes" | "strategy">,
  firstSeed: number
): ElectionRow => {
  const gaps = measures.map(({ gapMillis }) => gapMillis).toSorted((a, b) => a - b)
  const failures = (known: boolean) =>
    measures.flatMap((measure, index) => {
      const reason = failureOf(measure)
      return reason === undefined || isKnownLimit(row.strategy, measure) !== known
        ? []
        : [{ seed: firstSeed + index, reason }]
    })
  return {
    ...row,
    runs: measures.length,
    dualMasterMillis: sum(measures.map(({ dualMasterMillis }) => dualMasterMillis)) / measures.length,
    noMasterShare:
      sum(measures.map(({ noMasterMillis }) => noMasterMillis)) /
      sum(measures.map(({ durationMillis }) => durationMillis)),
    gapMeanMillis: sum(gaps) / gaps.length,
    gapP99Millis: gaps[Math.ceil(gaps.length * 0.99) - 1] ?? Number.NaN,
    fencedViolations: sum(measures.map(({ fencedViolations }) => fencedViolations)),
    failure: failures(false)[0],
    disagreement: measures.flatMap(({ disagreement: reason }, index) =>
      reason === undefined ? [] : [{ seed: firstSeed + index, reason }]
    )[0],
    copiesBehindCut: failures(true)
  }
}

const row = (scenario: Scenario, nodes: number, strategy: Strategy, options: ElectionReportOptions): ElectionRow => {
  const measures = Array.from({ length: options.runs }, (_, index) =>
    runElection({ strategy, scenario, nodes, seed: options.firstSeed + index })
  )
  return summarize(measures, { scenario: scenario.name, nodes, strategy }, options.firstSeed)
}

/** Runs what the options name, row by row. */
export const electionReport = function* (options: ElectionReportOptions): Generator<ElectionRow> {
  for (const scenario of scenarios) {
    if (options.scenario !== undefined && options.scenario !== scenario.name) continue
    for (const nodes of options.nodes === undefined ? [3, 5] : [options.nodes]) {
      for (const strategy of options.strategy === undefined ? strategies : [options.strategy]) {
        if (!scenario.needsStore || strategy === "lease") yield row(scenario, nodes, strategy, options)
      }
    }
  }
  for (const scenario of [changingVoters, missedFirstList]) yield* changingVotersRows(scenario, options)
  yield* deployRows(options)
  yield* drawnRows(anyDeploy, runAnyDeploy, options)
  yield* drawnRows(waitingRollout, runRollout, options)
}

/** These scenarios draw their own lists, of up to five voters at first. */
const drawnRows = function* (
  scenario: string,
  run: (seed: number) => ElectionMeasure,
  options: ElectionReportOptions
): Generator<ElectionRow> {
  const { firstSeed, nodes = 5, runs, strategy = "leased" } = options
  if ((options.scenario ?? scenario) !== scenario || strategy !== "leased" || nodes !== 5) return
  const measures = Array.from({ length: runs }, (_, index) => run(firstSeed + index))
  yield summarize(measures, { scenario, nodes, strategy }, firstSeed)
}

/** Each deploy has its own number of nodes. */
const deployRows = function* (options: ElectionReportOptions): Generator<ElectionRow> {
  const { firstSeed, runs, strategy = "leased" } = options
  for (const deploy of strategy === "leased" ? deploys : []) {
    const { from, name, to } = deploy
    const nodes = new Set(from.voters + to.voters).size
    if (options.scenario === undefined ? (options.nodes ?? nodes) !== nodes : options.scenario !== name) continue
    const measures = Array.from({ length: runs }, (_, index) => runDeploy(deploy, firstSeed + index))
    yield summarize(measures, { scenario: name, nodes, strategy }, firstSeed)
  }
}

/** Only the leased quorum has voters that change. */
const changingVotersRows = function* (scenario: string, options: ElectionReportOptions): Generator<ElectionRow> {
  const { firstSeed, runs, strategy = "leased" } = options
  if ((options.scenario ?? scenario) !== scenario || strategy !== "leased") return
  const missesFirstList = scenario === missedFirstList
  for (const nodes of options.nodes === undefined ? [3, 5] : [options.nodes]) {
    const measures = Array.from({ length: runs }, (_, index) =>
      runVoters({ nodes, seed: firstSeed + index, missesFirstList })
    )
    yield summarize(measures, { scenario, nodes, strategy }, firstSeed)
  }
}
