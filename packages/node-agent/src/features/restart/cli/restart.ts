/** `coterie restart`: from the command line to a request, with or without agents. */
import { createHash } from "node:crypto"

import { fewOf, listed } from "@coterie/election/rules"
import { Effect, Option, References, Schema, Stdio } from "effect"

import { orEngine } from "../../../cli/client/askAgent.ts"
import { CliFailure, exitCode, refusedError, usageError } from "../../../cli/exit.ts"
import { note, printReport } from "../../../cli/print/output.ts"
import { printable } from "../../../cli/print/table.ts"
import { wantsEngine } from "../../../direct/contact/flags.ts"
import { waiveIgnored } from "../../../engines/core/waivers.ts"
import type { Feature } from "../../../Feature.ts"
import { parseRequired } from "../core/changedSettings.ts"
import { commandsFor, type Scope, scopeOf } from "../core/commandsFor.ts"
import { progressFor, progressOfCommand, selectNodes } from "../core/progress.ts"
import { requestOf } from "../core/requestOf.ts"
import type { View } from "../core/RestartRequest.ts"
import { withTenants } from "../core/withTenants.ts"
import type { RestartArguments } from "../flags.ts"
import { type RestartProgress, RestartReport } from "../responses.ts"
import { type Asking, makeAgentsAccess } from "./agentsAccess.ts"
import { askLeavingNode, askRestart } from "./askAgents.ts"
import type { ClusterAccess } from "./ClusterAccess.ts"
import { holdTurn } from "./holdTurn.ts"
import {
  askOutdated,
  dueReplicas,
  interruptedReplica,
  newProfileCommand,
  restartReplicas,
  restartRefusal
} from "./outdatedReplicas.ts"
import { checkPlan, showPlan } from "./showPlan.ts"
import { type Run, takeSteps } from "./takeSteps.ts"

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
    if (template[0] === "" || (template.length === 0 && (args.includes("--") || wantsEngine(engine))))
      return yield* usageError(noCommand)
    const malformed = wanted.requiredSettings.find((text) => parseRequired(text) === undefined)
    if (malformed !== undefined)
      return yield* usageError(
        printable(
          `--require-setting takes NODE/SETTING=VALUE, such as 10.0.0.4:6379/appendonly=yes, not "${malformed}"`
        )
      )
    if (wanted.ignored.length > 0) {
      const { requireKnownCodes } = yield* Effect.promise(() => import("../../check/requireKnownCodes.ts"))
      yield* requireKnownCodes(features, wanted.ignored)
    }
    if (template.length === 0) return yield* rollProfiles(wanted)
    if (!wantsEngine(engine)) return yield* withAgents(wanted, byCommand(wanted, template))
    const { openEngineAccess } = yield* Effect.promise(() => import("./engineAccess.ts"))
    const { access, view } = yield* openEngineAccess(features, engine, template)
    const { names, runFrom } = yield* prepare(wanted, byCommand<never>(wanted, template), view)
    const run = runFrom(access, { done: [], left: names })
    return yield* dryRun ? showPlan(run) : Effect.andThen(checkPlan(run), restartAll(run))
  },
  Effect.scoped,
  // The restart says what the drivers would log.
  Effect.provideService(References.MinimumLogLevel, "None")
)

const noCommand = "the command is missing; for example: coterie restart -- ssh {host} systemctl restart etcd"

const forget = Effect.flatMap(
  askRestart((routes) => routes.cancel()),
  (report) => printReport(RestartReport, report, () => ["the next restart starts over"])
)

/** Which nodes restart, and how. */
interface Method<R> extends Pick<Run<R>, "restartByHost"> {
  readonly by: Scope
  /** An unfinished restart goes on only if this is the same. */
  readonly hash: string
  /** The only replicas or nodes that it stops, if those are known. A command may stop anything. */
  readonly stops?: ReadonlyArray<string>
  /** The command of each node that is to restart. */
  commandsIn(view: View): ReturnType<typeof commandsFor>
  /** Why these nodes must not restart. */
  refusalOf?(names: ReadonlyArray<string>): string | undefined
}

const byCommand = <R>(wanted: RestartArguments, template: ReadonlyArray<string>): Method<R> => {
  const by = Option.getOrElse(wanted.by, () => scopeOf(template))
  return {
    by,
    hash: createHash("sha256")
      .update(JSON.stringify([by, template]))
      .digest("hex")
      .slice(0, 16),
    commandsIn: (view) => {
      const nodes = selectNodes(view.nodes, wanted.words.slice(0, -template.length))
      return "mistake" in nodes ? nodes : commandsFor(template, nodes, by)
    }
  }
}

/** Only a platform's agents can restart without a command. */
const rollProfiles = Effect.fnUntraced(function* (wanted: RestartArguments) {
  const outdated = yield* Effect.mapError(askOutdated, (failure) =>
    failure.code === exitCode.unreachable
      ? usageError(`${noCommand}\na platform needs no command, but ${failure.detail}`)
      : failure
  )
  if (outdated === undefined) return yield* usageError(noCommand)
  const { unfinished } = yield* askRestart((routes) => routes.show())
  if (wanted.words.length === 0 && outdated.length === 0 && interruptedReplica(unfinished) === undefined)
    return yield* nothingToRestart
  return yield* withAgents(wanted, {
    by: Option.getOrElse(wanted.by, (): Scope => "node"),
    hash: newProfileCommand(),
    stops:
      wanted.words.length > 0 ? wanted.words : [...outdated.map(({ name }) => name), ...(unfinished?.inTurn ?? [])],
    commandsIn: (view) => {
      const nodes = selectNodes(view.nodes, wanted.words)
      if ("mistake" in nodes) return nodes
      const due = dueReplicas(nodes, outdated, unfinished, wanted.words.length > 0)
      return new Map(due.map(({ name }) => [name, []]))
    },
    refusalOf: (names) => restartRefusal(outdated, names),
    restartByHost: restartReplicas
  })
})

const nothingToRestart = printReport(Restarted, { schema: "restarted/v1", nodes: [] }, () => [
  "no replica runs with an earlier version of its profile, so nothing was restarted; coterie restart NODE restarts the replicas of a node anyway"
])

const withAgents = Effect.fnUntraced(function* (wanted: RestartArguments, method: Method<Asking>) {
  const access = makeAgentsAccess(method.stops)
  const { names, runFrom } = yield* prepare(wanted, method, yield* orEngine(access.read("thorough")))
  if (names.length === 0) return yield* nothingToRestart
  const refusal = method.refusalOf?.(names)
  if (refusal !== undefined) return yield* refusedError(refusal)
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
    yield* note(
      printable(`an earlier run has restarted ${fewOf(withTenants(run.view, run.request.done))}; --cancel forgets that`)
    )
  if (run.request.result !== undefined)
    yield* note(printable(`${run.request.interrupted} has restarted since the last run`))
  return yield* restartAll(run)
})

/** The names of the nodes, and the run that starts from a given progress. */
const prepare = Effect.fnUntraced(function* <Needs>(wanted: RestartArguments, method: Method<Needs>, first: View) {
  const { acceptsLoss, acceptsUnchecked, acceptsUnsafeSettings, allowsDowntime, ignored, wait: limit } = wanted
  const requiredSettings = wanted.requiredSettings.flatMap((text) => parseRequired(text) ?? [])
  const waived = (seen: View): View => ({ ...seen, reading: waiveIgnored(seen.reading, ignored) })
  const view = waived(first)
  if (view.nodes.length === 0)
    return yield* new CliFailure({
      code: exitCode.unreachable,
      detail: "no engine can be read; coterie status says why"
    })
  const { by, hash, restartByHost } = method
  const commands = method.commandsIn(view)
  if ("mistake" in commands) return yield* usageError(commands.mistake)
  const runFrom = <R>(access: ClusterAccess<R>, stored: RestartProgress): Run<Needs | R> => {
    const progress = progressOfCommand(stored, hash)
    return {
      access: { ...access, read: (reading) => Effect.map(access.read(reading), waived) },
      commands,
      restartByHost,
      limit,
      view,
      progress,
      request: requestOf(
        { by, allowsDowntime, acceptsLoss, acceptsUnchecked, acceptsUnsafeSettings, ignored, requiredSettings },
        progress,
        view
      )
    }
  }
  return { names: [...commands.keys()], runFrom }
})

const restartAll = <R>(run: Run<R>) =>
  Effect.flatMap(takeSteps(run), (nodes) =>
    printReport(Restarted, { schema: "restarted/v1", nodes }, () => [
      printable(`restarted ${listed(withTenants(run.view, nodes))}`)
    ])
  )
