/** Carries out what `nextStep` decides, until the restart is done. */
import type { Finding } from "@coterie/election"
import { fewOf, groupName, listed, shellLine } from "@coterie/election/rules"
import { monotonicMillis } from "@coterie/membership"
import { Cause, Duration, Effect, Equal, Exit, Fiber, Result } from "effect"

import { afterChange, CliFailure, exitCode, refusedError } from "../../../cli/exit.ts"
import { note } from "../../../cli/print/output.ts"
import { printable } from "../../../cli/print/table.ts"
import { diagnose } from "../../../engines/core/diagnose.ts"
import { titleOf } from "../../../engines/core/leadership.ts"
import { findingsOf } from "../../../engines/core/okToStop.ts"
import type { Move } from "../../../engines/HandOver.ts"
import { lagOf, readForStop } from "../../../engines/readForStop.ts"
import { changedSettings, missingSettings } from "../core/changedSettings.ts"
import { sampleOf } from "../core/checkData.ts"
import { failureLines, findingLines } from "../core/failureLines.ts"
import { usualReturnMillis, waitedMillis } from "../core/knownFaults.ts"
import { displaced, nextStep } from "../core/nextStep.ts"
import { changedLeaders, leadersIn, leadersToRemember } from "../core/originalLeaders.ts"
import { countTurns, type PlannedTurn, turnsOf } from "../core/planTurns.ts"
import { stoppedAt } from "../core/progress.ts"
import type { RestartRequest, View } from "../core/RestartRequest.ts"
import { withTenants } from "../core/withTenants.ts"
import type { RestartNode, RestartProgress } from "../responses.ts"
import type { ClusterAccess } from "./ClusterAccess.ts"
import { runProgram } from "./runProgram.ts"
import { NotYet, retryWithin, timedOut } from "./waiting.ts"

/** A restart while it runs. */
export interface Run<R> {
  readonly access: ClusterAccess<R>
  /** By node. */
  readonly commands: ReadonlyMap<string, ReadonlyArray<string>>
  /** Takes the place of `commands` on a platform whose hosts restart the replicas. */
  readonly restartByHost?: ((nodes: ReadonlyArray<RestartNode>) => Effect.Effect<void, CliFailure, R>) | undefined
  /** Maximum time for each step. */
  readonly limit: Duration.Duration
  request: RestartRequest
  /** The last one. */
  view: View
  /** By node, the last one in an earlier view. A node that is slow for a moment shows none. */
  runIds?: Readonly<Record<string, string>>
  /** The summaries of the findings that it has printed while it waited. */
  shownCauses?: ReadonlyArray<string>
  /** The changed settings that it has printed. */
  shownSettings?: ReadonlySet<string>
  /** What the agents know. */
  progress: RestartProgress
}

/** The agents' overrides share 32 KiB, so a restart that is continued returns only so many leaders. */
const storedLeadersMax = 50

/** A failover that fails holds writes back for up to 10 s. */
const pausesInVainMax = 2

/** Returns the nodes on which the command has succeeded. A restart that stops says how to go on. */
export const takeSteps = <R>(run: Run<R>) => {
  const doneBefore = run.request.done.length
  const leaders = { ...leadersIn(run.view), ...run.request.originalLeaders }
  const hasBegun = () => run.request.turn !== undefined || run.request.done.length > doneBefore
  const stopped = () => {
    const { done, left, turn } = run.request
    const at = (turn ?? turnsOf(run.request, run.view)[0])?.nodes[0] ?? left[0]
    const where =
      at === undefined
        ? "not all leaders are back where they were; "
        : stoppedAt(at, run.progress, withTenants(run.view, [at])[0])
    const isOver = at === undefined && displaced(run.request, run.view).length === 0
    return [
      ...(done.length === 0 ? [] : [`restarted ${listed(withTenants(run.view, done))}`]),
      ...forgottenLeaders(run),
      ...(isOver ? [] : [where + run.access.howToGoOn(run.request, run.view)])
    ].join("\n")
  }
  return Effect.repeat(takeStep(run), { until: (isDone) => isDone }).pipe(
    Effect.andThen(() => Effect.forEach(changedLeaders(leaders, run.view), (text) => note(printable(`note: ${text}`)))),
    Effect.onExit((exit) =>
      Exit.isFailure(exit) && Cause.hasInterruptsOnly(exit.cause) && hasBegun() ? note(`\n${stopped()}`) : Effect.void
    ),
    Effect.mapBoth({
      onSuccess: () => run.request.done,
      onFailure: (failure) => {
        const findings = [...findingsOf(run.view.reading), ...diagnose(run.view.reading).findings]
        const lines = failure.detail.split("\n").flatMap((line) => failureLines(line, findings).map(printable))
        return hasBegun()
          ? new CliFailure({ code: afterChange(failure).code, detail: [...lines, stopped()].join("\n") })
          : new CliFailure({ code: failure.code, detail: lines.join("\n") })
      }
    })
  )
}

const forgottenLeaders = <R>({ access, request, view }: Run<R>): ReadonlyArray<string> => {
  const titles = leadersToRemember(request, view)
    .slice(storedLeadersMax)
    .map(([title]) => title)
  return access.save === undefined || titles.length === 0
    ? []
    : [
        `the agents remember only ${storedLeadersMax} original leaders, so the next run will not move back ${fewOf(titles)}`
      ]
}

/** Returns whether the restart is done. */
const takeStep = Effect.fnUntraced(function* <R>(run: Run<R>) {
  const step = yield* retryWithin(run.limit, decide(run))
  if (step._tag === "Begin") yield* beginTurn(run, step.turn)
  if (step._tag === "Run") yield* runCommands(run, step.turn)
  if (step._tag === "EndTurn") yield* endTurn(run)
  if (step._tag === "Done") yield* save(run, { done: run.request.done, left: [] })
  return step._tag === "Done"
})

const chooseStep = Effect.fnUntraced(function* <R>(run: Run<R>) {
  const { result, samples = [] } = run.request
  // Why a node is overdue may show only in its certificates or its data.
  const isReturning = result !== undefined && waitedMillis(samples, result.endedAtMillis) < usualReturnMillis
  yield* readView(run, isReturning ? "fresh" : "thorough")
  yield* noteChangedSettings(run)
  yield* rememberMissingSettings(run)
  return nextStep(run.request, run.view)
})

/** Handovers count as waiting, so that `--wait` also ends a leadership that keeps coming back. */
const decide = Effect.fnUntraced(function* <R>(run: Run<R>) {
  const step = yield* readForStop(chooseStep(run), ({ _tag }) =>
    _tag === "Run" ? (run.view.lagMs ?? lagOf(run.view.reading)) : 0
  )
  if (step._tag === "Wait")
    return yield* new NotYet({
      reason: step.reasons.map(printable).join("\n"),
      news: unshown(run, step.causes)
    })
  if ("reasons" in step) {
    // The next run must not restart the node again: it could overwrite the files that still have the data.
    if (step._tag === "Lost") yield* Effect.ignore(endTurn(run, Duration.zero))
    const code = step._tag === "Refuse" ? exitCode.refused : exitCode.internal
    return yield* new CliFailure({ code, detail: step.reasons.map(printable).join("\n") })
  }
  if ("moves" in step) {
    // Each failover needs the votes of the other primaries, so only one runs at a time.
    const concurrency = step.moves.some(({ group }) => group.rule === "promotion") ? 1 : 8
    const failures = yield* Effect.forEach(step.moves, (move) => handOver(run, move), { concurrency })
    return yield* new NotYet({
      reason: failures.find((one) => one !== undefined) ?? "the new leaders are settling"
    })
  }
  if (step._tag === "Run") yield* run.access.confirm?.(step.turn, run.request, run.view) ?? Effect.void
  return step
})

const noteChangedSettings = Effect.fnUntraced(function* <R>(run: Run<R>) {
  const { shownSettings = new Set() } = run
  const sentences = changedSettings(run.request, run.view.reading).map(({ sentence }) => sentence)
  run.shownSettings = new Set([...shownSettings, ...sentences])
  for (const sentence of sentences) if (!shownSettings.has(sentence)) yield* note(printable(`  note: ${sentence}`))
})

/**
 * The next run cannot see what a node had before its restart. If this save fails, the one that ends the turn makes up
 * for it.
 */
const rememberMissingSettings = Effect.fnUntraced(function* <R>(run: Run<R>) {
  const requiredSettings = missingSettings(run.request, run.view.reading)
  run.request = { ...run.request, requiredSettings }
  if (!Equal.equals(requiredSettings, run.progress.requiredSettings ?? []))
    yield* Effect.ignore(save(run, {}, Duration.zero))
})

/** The lines of those causes that have not been printed yet. */
const unshown = <R>(run: Run<R>, causes: ReadonlyArray<Finding> = []): ReadonlyArray<string> => {
  const { shownCauses = [] } = run
  const fresh = causes.filter(({ summary }) => !shownCauses.includes(summary))
  run.shownCauses = [...shownCauses, ...fresh.map(({ summary }) => summary)]
  return fresh.flatMap((cause) => findingLines(cause).map((line, index) => `${index === 0 ? "  !" : "   "} ${line}`))
}

const readView = Effect.fnUntraced(function* <R>(run: Run<R>, reading: "fresh" | "thorough") {
  const known = run.view.nodes.flatMap(({ name, runId }) => (runId === undefined ? [] : [[name, runId] as const]))
  run.runIds = { ...run.runIds, ...Object.fromEntries(known) }
  const read = yield* Effect.result(run.access.read(reading))
  const sample = sampleOf(Result.getOrUndefined(read), yield* monotonicMillis)
  run.request = { ...run.request, samples: [...(run.request.samples ?? []), sample] }
  run.view = yield* Effect.fromResult(read)
  const { result } = run.request
  if (result !== undefined)
    run.request = {
      ...run.request,
      result: { ...result, seenDown: [...new Set([...result.seenDown, ...unreachableIn(run.view)])] }
    }
})

const unreachableIn = ({ nodes }: View) => nodes.filter(({ answers }) => !answers).map(({ name }) => name)

const save = Effect.fnUntraced(function* <R>(run: Run<R>, change: Partial<RestartProgress>, limit = run.limit) {
  const progress = { ...run.progress, requiredSettings: run.request.requiredSettings, ...change }
  yield* run.access.save?.(progress, limit) ?? Effect.void
  run.progress = progress
})

/** Returns why the group has not moved, if that may pass. */
const handOver = Effect.fnUntraced(function* <R>(run: Run<R>, move: Move) {
  const title = titleOf(move.group)
  const name = groupName(move.group)
  const result = yield* Effect.result(
    run.access.handOver({
      ...move,
      acceptsUnchecked: run.request.acceptsUnchecked,
      ignored: run.request.ignored,
      warn: (sentence) => note(printable(`  note: ${sentence}`))
    })
  )
  if (Result.isSuccess(result)) {
    if (result.success === move.group.leader)
      return yield* countFailure(run, move, `${result.success} still leads ${name}`)
    // Agents may prefer another place, so a group returns only once.
    const { [title]: original, ...originalLeaders } = run.request.originalLeaders
    const aim = run.view.chooserOf(move.group) === "engine" ? move.to : result.success
    if (run.request.left.length === 0 && aim === original) run.request = { ...run.request, originalLeaders }
    return yield* Effect.as(note(printable(`  ${result.success} now leads ${name}`)), undefined)
  }
  const { failure } = result
  if (failure._tag === "CliFailure") return yield* failure
  // Such an engine may promote a replica while the old leader takes writes. The next reading would not show that loss, and another try would pause writes again.
  if (failure.kind === "unknown" && run.view.chooserOf(move.group) === "engine")
    return yield* new CliFailure({ code: exitCode.underWay, detail: printable(failure.detail) })
  if (failure.kind === "unknown") return yield* countFailure(run, move, failure.detail)
  if (failure.kind === "notNow") return failure.detail
  if (move.group.rule === "promotion") return yield* refusedError(failure.detail)
  run.request = { ...run.request, unmovable: [...run.request.unmovable, title] }
  return yield* Effect.as(
    note(printable(`  note: ${name} cannot be handed over, and elects its leader itself: ${failure.detail}`)),
    undefined
  )
})

/** Returns the reason for another try, or fails once a primary has paused its writes too often. */
const countFailure = <R>(run: Run<R>, { group }: Move, reason: string): Effect.Effect<string, CliFailure> => {
  if (group.rule !== "promotion") return Effect.succeed(reason)
  const pausedInVain = [...(run.request.pausedInVain ?? []), titleOf(group)]
  run.request = { ...run.request, pausedInVain }
  const detail = printable(`${reason}; each try pauses writes, so the restart does not try again`)
  return pausedInVain.filter((title) => title === titleOf(group)).length < pausesInVainMax
    ? Effect.succeed(reason)
    : Effect.fail(new CliFailure({ code: exitCode.underWay, detail }))
}

const beginTurn = Effect.fnUntraced(function* <R>(run: Run<R>, { members, nodes }: PlannedTurn) {
  const { done, left } = run.request
  const others = members.filter((name) => !nodes.includes(name))
  const along = others.length === 0 ? "" : `, which may stop ${fewOf(withTenants(run.view, others))} too`
  const past = countTurns(run.request, run.view, done)
  const coming = countTurns(run.request, run.view, left)
  yield* note(printable(`[${past + 1}/${past + coming}] ${fewOf(withTenants(run.view, nodes))}${along}`))
  run.request = { ...run.request, turn: { members, nodes } }
  const [drain, ...alsoDrain] = run.view.nodes.flatMap(({ agent, name }) =>
    members.includes(name) && agent?.isDrainable === true ? [agent.id] : []
  )
  const inTurn = run.view.nodes.flatMap(({ agent, aliases, name }) =>
    members.includes(name) ? [name, ...aliases, ...(agent === undefined ? [] : [agent.id])] : []
  )
  yield* save(run, {
    inTurn: [...new Set(inTurn)],
    drain,
    alsoDrain,
    homes: Object.fromEntries(leadersToRemember(run.request, run.view).slice(0, storedLeadersMax))
  })
})

const runCommands = Effect.fnUntraced(function* <R>(run: Run<R>, { forfeited, members, nodes, notes }: PlannedTurn) {
  const { view } = run
  for (const text of notes) yield* note(printable(`  note: ${text}`))
  const before = view.nodes.map((node) =>
    nodes.includes(node.name) ? { ...node, runId: node.runId ?? run.runIds?.[node.name] } : node
  )
  const named = before.filter(({ name }) => nodes.includes(name))
  for (const { name } of named.filter(({ answers, runId }) => !answers && runId === undefined))
    yield* note(printable(`  note: ${name} does not answer, so it counts as restarted as soon as it does`))
  const first = named.find(({ name }) => name === nodes[0])
  const started = { node: nodes[0] ?? "", runId: first?.runId, agent: first?.agent?.id }
  // Only a quick answer will do: the reading must not grow old while the agents are waited for.
  const saved = yield* Effect.result(save(run, { started }, Duration.zero))
  if (Result.isFailure(saved)) return yield* save(run, {})
  run.request = {
    ...run.request,
    stoppedMembers: [
      ...(run.request.stoppedMembers ?? []),
      ...view.reading.members.filter(({ name, settings }) => members.includes(name) && settings !== undefined)
    ],
    result: { before, groups: view.reading.groups, forfeited, seenDown: unreachableIn(view) }
  }
  // An engine without run ids may go down and come back while the command runs. A primary's keys are counted until it stops.
  const stopsPrimary = view.reading.groups.some(
    ({ leader = "", rule }) => rule === "promotion" && members.includes(leader)
  )
  const lacksRunId = named.some(({ runId }) => runId === undefined)
  const poll = Effect.delay(Effect.ignore(readView(run, "fresh")), lacksRunId ? "100 millis" : "500 millis")
  let isPolling = stopsPrimary || lacksRunId
  const polling = yield* Effect.forkScoped(isPolling ? Effect.repeat(poll, { while: () => isPolling }) : Effect.void)
  yield* restartNodes({ ...run, view }, nodes)
  const endedAtMillis = yield* monotonicMillis
  run.request = { ...run.request, result: run.request.result && { ...run.request.result, endedAtMillis } }
  const succeeded = Object.fromEntries(named.map(({ name, runId = "" }) => [name, runId]))
  // The command may have stopped the agent. If this is not stored, a later run only repeats the command.
  yield* Effect.ignore(save(run, { started: { ...started, succeeded } }, Duration.zero))
  // A slow poll may be the only one that has seen the node down.
  isPolling = false
  if (lacksRunId) yield* Fiber.join(polling)
}, Effect.scoped)

const restartNodes = Effect.fnUntraced(function* <R>(
  { commands, limit, restartByHost, view }: Run<R>,
  names: ReadonlyArray<string>
) {
  const nodes = view.nodes.filter(({ name }) => names.includes(name))
  const inTime = (work: Effect.Effect<void, CliFailure, R>, what: string) =>
    Effect.timeoutOrElse(work, { duration: limit, orElse: () => Effect.fail(timedOut(limit, what)) })
  if (restartByHost !== undefined) {
    yield* note(printable(`  restarting ${fewOf(withTenants(view, names))} with the current profile`))
    return yield* inTime(restartByHost(nodes), "the replicas have not restarted")
  }
  // The nodes of a host may share one command.
  for (const [line, command] of new Map(
    names.map((name) => commands.get(name) ?? []).map((words) => [shellLine(words), words])
  )) {
    yield* note(printable(`  running ${line}`))
    yield* inTime(runProgram(command), "the command has not ended")
  }
})

const endTurn = Effect.fnUntraced(function* <R>(run: Run<R>, limit = run.limit) {
  const { nodes = [] } = run.request.turn ?? {}
  const done = [...run.request.done, ...nodes]
  const left = run.request.left.filter((name) => !nodes.includes(name))
  run.request = {
    ...run.request,
    done,
    left,
    turn: undefined,
    result: undefined,
    samples: [],
    hasTakenTurn: true,
    interrupted: undefined
  }
  // The agents forget a restart without nodes left, and it needs its turn until the leaders are back.
  yield* save(
    run,
    {
      inTurn: undefined,
      drain: undefined,
      alsoDrain: undefined,
      ...(left.length > 0 && { done, left, started: undefined })
    },
    limit
  )
})
