/** `coterie restart`: from the command line to a request, with or without agents. */
import { createHash } from "node:crypto"

import { fewOf, listed } from "@coterie/election/rules"
import { type Duration, Effect, Option, References, Schema, Stdio } from "effect"

import { orEngine } from "../../../cli/client/askAgent.ts"
import { CliFailure, exitCode, refusedError, usageError } from "../../../cli/exit.ts"
import { note, printReport } from "../../../cli/print/output.ts"
import { printable } from "../../../cli/print/table.ts"
import { type EngineFlags, wantsEngine } from "../../../direct/contact/flags.ts"
import type { Feature } from "../../../Feature.ts"
import { waiveIgnored } from "../../../runtime/engines/core/waivers.ts"
import { commandsFor, type Scope, scopeOf } from "../core/commandsFor.ts"
import { progressFor, progressOfCommand, selectNodes } from "../core/progress.ts"
import { requestOf } from "../core/requestOf.ts"
import type { View } from "../core/RestartRequest.ts"
import { type RestartProgress, RestartReport } from "../responses.ts"
import { makeAgentsAccess } from "./agentsAccess.ts"
import { askLeavingNode, askRestart } from "./askAgents.ts"
import type { ClusterAccess } from "./ClusterAccess.ts"
import { holdTurn } from "./holdTurn.ts"
import { checkPlan, showPlan } from "./showPlan.ts"
import { type Run, takeSteps } from "./takeSteps.ts"

export interface RestartArguments {
  /** The nodes, then the command. */
  readonly words: ReadonlyArray<string>
  readonly engine: EngineFlags
  readonly by: Option.Option<Scope>
  readonly allowsDowntime: boolean
  readonly acceptsLoss: boolean
  readonly acceptsUnchecked: boolean
  readonly ignored: ReadonlyArray<string>
  readonly dryRun: boolean
  readonly cancel: boolean
  readonly wait: Duration.Duration
}

const Restarted = Schema.Struct({
  schema: Schema.Literal("restarted/v1"),
  nodes: Schema.Array(Schema.String)
})

/** Restarts the nodes, shows the plan, or cancels. */
export const restart = Effect.fnUntraced(
  function* (features: ReadonlyArray<Feature>, wanted: RestartArguments) {
    const { cancel, dryRun, engine } = wanted
    if (cancel && wantsEngine(engine))
      return yield* usageError("without agents nothing is stored, so there is nothing to cancel")
    if (cancel) return yield* dryRun ? usageError("--cancel has no --dry-run") : forget
    // The parser drops the `--`.
    const args = yield* (yield* Stdio.Stdio).args
    const template = args.includes("--") ? args.slice(args.indexOf("--") + 1) : []
    if (template.length === 0 || template[0] === "")
      return yield* usageError(
        "the command is missing; for example: coterie restart -- ssh {host} systemctl restart etcd"
      )
    if (wanted.ignored.length > 0) {
      const { requireKnownCodes } = yield* Effect.promise(() => import("../../check/requireKnownCodes.ts"))
      yield* requireKnownCodes(features, wanted.ignored)
    }
    if (!wantsEngine(engine)) return yield* withAgents(wanted, template)
    const { openEngineAccess } = yield* Effect.promise(() => import("./engineAccess.ts"))
    const { access, view } = yield* openEngineAccess(features, engine, template)
    const { names, runFrom } = yield* prepare(wanted, template, view)
    const run = runFrom(access, { done: [], left: names })
    return yield* dryRun ? showPlan(run) : Effect.andThen(checkPlan(run), restartAll(run))
  },
  Effect.scoped,
  // The restart says what the drivers would log.
  Effect.provideService(References.MinimumLogLevel, "None")
)

const forget = Effect.flatMap(
  askRestart((routes) => routes.cancel()),
  (report) => printReport(RestartReport, report, () => ["the next restart starts over"])
)

const withAgents = Effect.fnUntraced(function* (wanted: RestartArguments, template: ReadonlyArray<string>) {
  const access = makeAgentsAccess()
  const { names, runFrom } = yield* prepare(wanted, template, yield* orEngine(access.read("thorough")))
  const { unfinished } = yield* askRestart((routes) => routes.show())
  const expected = progressFor(names, unfinished)
  const isTaken = unfinished?.silentMs !== undefined
  if (wanted.dryRun) {
    if ("refusal" in expected) return yield* refusedError(expected.refusal)
    yield* showPlan(runFrom(access, expected))
    const leaving = yield* askLeavingNode
    if (leaving !== undefined)
      return yield* refusedError(`${leaving} is being decommissioned or replaced; wait for that`)
    return yield* isTaken ? refusedError(`${unfinished.by} is restarting nodes`) : Effect.void
  }
  // The claim replaces an unfinished restart of other nodes, so a refusal must come before it.
  if (!("refusal" in expected)) yield* checkPlan(runFrom(access, expected))
  const { progress, save } = yield* holdTurn(names, wanted.wait)
  const run = runFrom({ ...access, save }, progress)
  if (run.request.done.length > 0)
    yield* note(printable(`an earlier run has restarted ${fewOf(run.request.done)}; --cancel forgets that`))
  if (run.request.result !== undefined)
    yield* note(printable(`${run.request.interrupted} has restarted since the last run`))
  return yield* restartAll(run)
})

/** The names of the nodes, and the run that starts from a given progress. */
const prepare = Effect.fnUntraced(function* (
  wanted: RestartArguments,
  template: ReadonlyArray<string>,
  first: View
) {
  const { acceptsLoss, acceptsUnchecked, allowsDowntime, ignored, wait: limit, words } = wanted
  const waived = (seen: View): View => ({ ...seen, reading: waiveIgnored(seen.reading, ignored) })
  const view = waived(first)
  if (view.nodes.length === 0)
    return yield* new CliFailure({
      code: exitCode.unreachable,
      detail: "no engine can be read; coterie status says why"
    })
  const nodes = selectNodes(view.nodes, words.slice(0, -template.length))
  if ("mistake" in nodes) return yield* usageError(nodes.mistake)
  const by = Option.getOrElse(wanted.by, () => scopeOf(template))
  const commands = commandsFor(template, nodes, by)
  if ("mistake" in commands) return yield* usageError(commands.mistake)
  const hash = createHash("sha256")
    .update(JSON.stringify([by, template]))
    .digest("hex")
    .slice(0, 16)
  const runFrom = <R>(access: ClusterAccess<R>, stored: RestartProgress): Run<R> => {
    const progress = progressOfCommand(stored, hash)
    return {
      access: { ...access, read: (reading) => Effect.map(access.read(reading), waived) },
      commands,
      limit,
      view,
      progress,
      request: requestOf({ by, allowsDowntime, acceptsLoss, acceptsUnchecked, ignored }, progress, view)
    }
  }
  return { names: [...commands.keys()], runFrom }
})

const restartAll = <R>(run: Run<R>) =>
  Effect.flatMap(takeSteps(run), (nodes) =>
    printReport(Restarted, { schema: "restarted/v1", nodes }, () => [printable(`restarted ${listed(nodes)}`)])
  )
