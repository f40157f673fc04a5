/** Commands about plans that move slots or shards. */
import { fewOf } from "@coterie/election/rules"
import { Console, Duration, Effect } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { afterChange, CliFailure, exitCode } from "../../../cli/exit.ts"
import { Json } from "../../../cli/options.ts"
import { note, plain, printReport } from "../../../cli/print/output.ts"
import { StopSignal } from "../../../cli/StopSignal.ts"
import { BalanceGroup } from "../api.ts"
import { BalanceReport, BalanceRunReport, ExplainBalanceReport } from "../responses.ts"
import { describeBalance, describeProgress, describeRun } from "./describeBalance.ts"

/** Measuring takes the agent 5 s, and up to three times as long right after slots moved. */
const measuring = Duration.seconds(30)

/** Which plan the operator asks for. */
export interface Wanted {
  readonly assumptions: ReadonlyArray<string>
  readonly allowsNoReplica: boolean
}

const plan = ({ allowsNoReplica, assumptions }: Wanted) => {
  const query = { if: assumptions, ...(allowsNoReplica && { allowNoReplica: "true" as const }) }
  return ask(BalanceGroup, (agent) => agent.balance.balance({ query }), measuring)
}

/** `coterie rebalance`: the plan; with `byHand` only the command lines that do it. */
export const showBalance = Effect.fnUntraced(function* (wanted: Wanted, byHand: boolean) {
  const report = yield* plan(wanted)
  if (byHand && report.unit === "shard")
    return yield* new CliFailure({ code: exitCode.usage, detail: "--commands is only for a Valkey Cluster" })
  if (byHand) return yield* printScript(report)
  yield* printReport(BalanceReport, report, (paint) => describeBalance(report, paint))
  if (report.moves.length === 0 || wanted.assumptions.length > 0) return
  yield* note(
    wanted.allowsNoReplica && report.unit === undefined
      ? "coterie rebalance apply --allow-no-replica moves the slots"
      : whatNext(report)
  )
})

/** The script begins with its own plan as a comment, since each call plans anew. */
const printScript = (report: BalanceReport) => {
  if (report.moves.length > 0 && report.commands.length === 0 && report.assumptions.length === 0)
    return Effect.fail(
      new CliFailure({
        code: exitCode.unreachable,
        detail: "the cluster stopped answering after the plan was made; try again"
      })
    )
  const plan = describeBalance({ ...report, obstacle: undefined }, plain).flatMap((line) => line.split("\n"))
  return Console.log([...plan.map((line) => `# ${line}`.trim()), ...report.commands].join("\n"))
}

const whatNext = ({ mode, obstacle, unit }: BalanceReport): string => {
  if (unit === "shard")
    return mode === "act"
      ? `the agents move the shards automatically${obstacle === undefined ? "" : " after the pause"}`
      : "coterie rebalance apply moves the shards now; rebalancer.mode: act moves them automatically"
  if (obstacle !== undefined) return "coterie rebalance --commands prints the commands for moving the slots manually"
  return mode === "act"
    ? "the agents move the slots automatically; coterie rebalance apply moves them now"
    : "coterie rebalance apply moves the slots now; rebalancer.mode: act moves them automatically"
}

/** `coterie why shard` and `coterie why node`. */
export const whyPlaced = Effect.fnUntraced(function* (subject: { readonly slot: number } | { readonly node: string }) {
  const report = yield* ask(
    BalanceGroup,
    (agent) =>
      "slot" in subject ? agent.balance.explainSlot({ query: subject }) : agent.balance.explainNode({ query: subject }),
    measuring
  )
  yield* printReport(ExplainBalanceReport, report, () => report.sentences)
})

const pollInterval = Duration.millis(500)

/**
 * `coterie rebalance apply`: carries the plan out and shows how far it is. Interrupted, it stops the run; the next one
 * goes on from there.
 */
export const applyBalance = Effect.fnUntraced(function* (allowsNoReplica: boolean) {
  const planNow = plan({ assumptions: [], allowsNoReplica })
  const report = yield* planNow
  const json = yield* Json
  if (!json) yield* printReport(BalanceReport, report, (paint) => describeBalance(report, paint))
  if (report.moves.length === 0) {
    if (json) yield* printReport(BalanceRunReport, emptyRun(report), () => [])
    return yield* requireDrainsDone(report)
  }
  const stopped = yield* (yield* StopSignal).claim
  const isSlots = report.unit === undefined
  yield* ask(BalanceGroup, (agent) =>
    Effect.catchTag(agent.balance.applyBalance({ payload: { plan: report.plan } }), "BalanceRefused", (refusal) =>
      Effect.fail(isSlots && report.mode === "act" ? besideAgents(refusal) : refusal)
    )
  )
  const run = yield* Effect.raceFirst(
    followRun,
    Effect.andThen(
      stopped,
      ask(BalanceGroup, (agent) => agent.balance.stopBalance())
    )
  ).pipe(Effect.mapError(afterChange))
  yield* printReport(BalanceRunReport, run, () => [describeRun(run)])
  if (run.state === "stopped")
    return yield* new CliFailure({
      code: exitCode.interrupted,
      detail: "interrupted; run the command again to continue"
    })
  const [failure] = run.failures
  if (failure === undefined) {
    if ((report.drains ?? []).length === 0) return
    return yield* Effect.flatMap(Effect.mapError(planNow, afterChange), requireDrainsDone)
  }
  // A migration that a server calls failed may still have moved its slots.
  const isUnchanged = run.moved === 0 && report.mode === "advise" && !isSlots
  return yield* new CliFailure({ code: isUnchanged ? exitCode.refused : exitCode.underWay, detail: failure })
})

const emptyRun = ({ node, unit }: BalanceReport): BalanceRunReport => ({
  schema: "balance-run/v1",
  node,
  unit,
  state: "done",
  slots: 0,
  moved: 0,
  failures: []
})

/** A script that goes on after 0 would stop a node that still holds data. */
const requireDrainsDone = ({ drains = [] }: BalanceReport): Effect.Effect<void, CliFailure> => {
  if (drains.length === 0) return Effect.void
  const detail = `the drain of ${fewOf(drains.map(({ node }) => node))} is not finished; coterie rebalance says why`
  return Effect.fail(new CliFailure({ code: exitCode.underWay, detail }))
}

/** The agents may have moved slots of this plan meanwhile, so the refusal cannot promise that nothing has changed. */
const besideAgents = ({ message }: { readonly message: string }) =>
  new CliFailure({
    code: exitCode.underWay,
    detail: `${message}; with rebalancer.mode: act, the agents also move slots by themselves`
  })

/** Polls until the run has ended, and draws a progress bar on a terminal. */
const followRun = Effect.gen(function* () {
  const isWatched = process.stderr.isTTY
  for (;;) {
    const run = yield* ask(BalanceGroup, (agent) => agent.balance.balanceRun())
    if (isWatched) process.stderr.write(`\r${describeProgress(run)}\u001b[K`)
    if (run.state !== "running") {
      if (isWatched) process.stderr.write("\n")
      return run
    }
    yield* Effect.sleep(pollInterval)
  }
})
