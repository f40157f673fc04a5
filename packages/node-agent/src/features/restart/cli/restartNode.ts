/** The restart of one node, from the check to its return. */
import { type Duration, Effect, Fiber } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { note } from "../../../cli/print/output.ts"
import { printable } from "../../../cli/print/table.ts"
import { shellLine } from "../../../core/shellLine.ts"
import { hasRestarted } from "../core/progress.ts"
import type { RestartNode, RestartProgress } from "../responses.ts"
import { askOkToStop, readNode, type readNodes } from "./askAgents.ts"
import { awaitDrain, handOver } from "./handOver.ts"
import { runProgram } from "./runProgram.ts"
import { NotYet, patiently, timedOut } from "./waiting.ts"

/** What the restart of a node needs. */
export interface NodeRestart {
  readonly node: RestartNode
  readonly command: ReadonlyArray<string>
  readonly progress: RestartProgress
  /** Maximum time for each step. */
  readonly limit: Duration.Duration
  /** Stores the progress at the agents, which drain as it says. */
  readonly save: (
    progress: RestartProgress
  ) => Effect.Effect<unknown, CliFailure, Effect.Services<typeof readNodes>>
}

/** Ends when the node is back and caught up. A node that an earlier run has restarted is only waited for. */
export const restartNode = Effect.fnUntraced(function* (restart: NodeRestart) {
  const { limit, node, progress } = restart
  const earlier = progress.started
  const { agent } =
    earlier !== undefined && hasRestarted(earlier.runId, node, false)
      ? yield* Effect.as(note("  it has restarted since the last run"), earlier)
      : yield* stopAndStart(restart)
  const isBack = Effect.gen(function* () {
    const { node: now } = yield* readNode(node.name)
    if (now.trouble !== undefined) return yield* new NotYet({ reason: now.trouble })
    if (agent === undefined || now.agent?.isSettled === true) return
    const state = now.agent === undefined ? "does not answer" : "has just started, and does not vote yet"
    return yield* new NotYet({ reason: `the agent ${agent} ${state}` })
  })
  yield* patiently(limit, isBack)
})

const stopAndStart = Effect.fnUntraced(function* ({ command, limit, node, progress, save }: NodeRestart) {
  const { agent, name } = node
  const earlier = progress.started
  yield* patiently(limit, mayStop(name))
  const drain = agent?.isDrainable === true ? agent.id : undefined
  if (drain !== undefined) yield* Effect.andThen(save({ ...progress, drain }), awaitDrain(drain, limit))
  const before = yield* patiently(limit, makeReady(name, progress.left))
  for (const text of before.notes) yield* note(printable(`  note: ${text}`))

  const started = {
    node: name,
    runId: before.node.runId ?? earlier?.runId,
    agent: agent?.id ?? earlier?.agent
  }
  yield* save({ ...progress, drain, started })
  yield* note(printable(`  running ${shellLine(command)}`))
  let wasDown = !before.node.answers
  const look = Effect.tap(readNode(name), (now) => Effect.sync(() => (wasDown ||= !now.node.answers)))
  // An engine without run ids may go down and come back while the command runs.
  const watching = yield* Effect.forkChild(
    started.runId === undefined
      ? Effect.forever(Effect.delay(Effect.ignore(look), "500 millis"))
      : Effect.void
  )
  yield* Effect.timeoutOrElse(runProgram(command), {
    duration: limit,
    orElse: () => Effect.fail(timedOut(limit, "the command has not ended"))
  })
  yield* Fiber.interrupt(watching)
  const hasReturned = Effect.gen(function* () {
    const now = yield* look
    yield* failIfRestarted(before.others, now.others)
    if (hasRestarted(started.runId, now.node, wasDown)) return
    const same = `${name} has not restarted: the same process still answers`
    return yield* new NotYet({ reason: now.node.answers ? same : (now.node.trouble ?? same) })
  })
  yield* patiently(limit, hasReturned)
  return started
})

const mayStop = Effect.fnUntraced(function* (name: string) {
  const { isOk, notes, reasons } = yield* askOkToStop(name)
  if (!isOk) return yield* new NotYet({ reason: `not ok to stop ${name}: ${reasons.join("; ")}` })
  return notes.filter((text) => !text.startsWith("not checked"))
})

/** The hand-over may have taken long, so the check comes again after it. Returns the last reading before the command. */
const makeReady = Effect.fnUntraced(function* (name: string, left: ReadonlyArray<string>) {
  const { node } = yield* readNode(name)
  if (node.answers) yield* handOver(node, left)
  const notes = yield* mayStop(name)
  const last = yield* readNode(name)
  if (last.node.answers && last.node.transfers.length > 0)
    return yield* new NotYet({ reason: `${name} leads again` })
  if (last.node.answers && last.node.runId === undefined && node.runId !== undefined)
    return yield* new NotYet({ reason: `${name} did not say when it started` })
  return { ...last, notes }
})

/** A command that reaches the wrong node must not run again. */
const failIfRestarted = (before: ReadonlyArray<RestartNode>, now: ReadonlyArray<RestartNode>) => {
  const wrong = now.find((node) =>
    before.some(({ name, runId }) => name === node.name && hasRestarted(runId, node, false))
  )
  const detail = `${wrong?.name} has restarted, though it was not its turn; check the command`
  return wrong === undefined ? Effect.void : Effect.fail(new CliFailure({ code: exitCode.internal, detail }))
}
