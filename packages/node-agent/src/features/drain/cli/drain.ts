/** `coterie drain`, `undrain`, `pause`, `resume` and `pin`: decisions about the whole cluster, from any node. */
import { Duration, Effect, Option } from "effect"
import type { HttpApiGroup } from "effect/http-api"

import { type Agent, ask as askAgent, noteIfUnknown } from "../../../cli/client/askAgent.ts"
import { afterChange, CliFailure, exitCode, refusedError } from "../../../cli/exit.ts"
import { nodeId } from "../../../cli/nodeId.ts"
import { note, printReport } from "../../../cli/print/output.ts"
import { OverridesApi } from "../api.ts"
import { nameOfPin } from "../core/pins.ts"
import { describeDecision } from "../describeOverride.ts"
import { refusalOfLast } from "../lastNode.ts"
import { NodeDrainReport, OverridesReport, reasonsIn } from "../responses.ts"
import { awaitEmpty, describeWorkloads } from "./awaitEmpty.ts"

/** Time for the agents to find a leader, and then to write to a majority of disks. */
const deciding = Duration.seconds(15)

/** Asks about what operators decide; what is not there is refused. */
export const askOverrides = <
  Group extends HttpApiGroup.Constraint,
  A,
  E extends { readonly _tag: string; readonly message: string }
>(
  routes: Group,
  question: (agent: Agent<Group>) => Effect.Effect<A, E>
) =>
  askAgent(
    routes,
    (agent) =>
      Effect.mapError(question(agent), (error) => (error._tag === "NotThere" ? refusedError(error.message) : error)),
    deciding
  )

export interface Drain {
  readonly node: Option.Option<string>
  readonly dryRun: boolean
  readonly force: boolean
  readonly wait: boolean
}

/** Drains a node; without one, says what is drained, pinned and paused. */
export const drainNode = Effect.fnUntraced(function* ({ dryRun, force, node, wait }: Drain) {
  if (Option.isNone(node)) return yield* showOverrides
  const id = yield* nodeId(node.value)
  const params = { id }
  const poll = askOverrides(OverridesApi, (agent) => agent.steering.nodeDrain({ params }))
  if (dryRun) return yield* showDryRun(id, yield* poll, force)
  const query = force ? ({ force: "true" } as const) : {}
  const begun = yield* askOverrides(OverridesApi, (agent) => agent.steering.drainNode({ params, query }))
  // While work is still there, the notes say what will happen. That is of no use after the wait.
  if (wait && hasCounted(begun)) yield* Effect.forEach(begun.notes ?? [], note)
  const report = wait
    ? yield* awaitEmpty(Effect.mapError(whileDrained(begun, poll, readOverrides), afterChange))
    : begun
  const notes = wait && hasCounted(report) ? [] : (report.notes ?? [])
  // A wait that fails gives the reasons in its error.
  const reasons = wait ? [] : reasonsIn(report.holds)
  yield* printReport(NodeDrainReport, report, () => [...describeDrain(report), ...reasons, ...notes])
  if (wait && report.holds.length > 0)
    return yield* new CliFailure({
      code: exitCode.underWay,
      detail: `${describeWorkloads(report.holds)} cannot leave ${id}: ${reasonsIn(report.holds).join("; ")}`
    })
})

const showDryRun = Effect.fnUntraced(function* (id: string, report: NodeDrainReport, isForced: boolean) {
  const { holds, needsForce, notes = [], refusal } = report
  const last = needsForce === undefined || isForced ? undefined : refusalOfLast(needsForce, "--force")
  const obstacle = refusal === undefined ? last : `${id} cannot be drained: ${refusal}`
  const leaving = holds.filter(({ stays }) => stays === undefined)
  const staying = holds.filter(({ stays }) => stays !== undefined)
  const lines = [
    `a drain of ${id} would move ${leaving.length === 0 ? "nothing" : describeWorkloads(leaving)}`,
    ...(staying.length === 0 ? [] : [`${describeWorkloads(staying)} would stay`]),
    ...reasonsIn(holds),
    ...(needsForce === undefined ? [] : [`warning: ${needsForce}`]),
    ...notes
  ]
  yield* printReport(NodeDrainReport, report, () => (obstacle === undefined ? lines : []))
  if (obstacle !== undefined) return yield* refusedError(obstacle)
})

/** Lets a node have work again. */
export const undrainNode = Effect.fnUntraced(function* (node: string) {
  const params = { id: yield* nodeId(node) }
  const report = yield* askOverrides(OverridesApi, (agent) => agent.steering.undrainNode({ params }))
  yield* printReport(NodeDrainReport, report, () => [describeUndrain(report), ...(report.notes ?? [])])
  // Scripts undrain nodes that have left, so an unknown name is no failure.
  if (report.undrained?.length === 0)
    yield* noteIfUnknown(OverridesApi, (agent) => agent.steering.nodeDrain({ params }))
})

/** Pauses automatic moves for a while. */
export const pauseMoves = Effect.fnUntraced(function* (duration: Duration.Duration) {
  const payload = { forMs: Duration.toMillis(duration) }
  const report = yield* askOverrides(OverridesApi, (agent) => agent.steering.pause({ payload }))
  yield* printReport(OverridesReport, report, () => [`${describePause(report)}; coterie resume ends the pause`])
})

export const resumeMoves = Effect.gen(function* () {
  const report = yield* askOverrides(OverridesApi, (agent) => agent.steering.resume())
  yield* printReport(OverridesReport, report, () => ["resumed automatic moves of leaders, replicas, slots and shards"])
})

/** Says what operators have pinned, and where. */
export const describePin = (pin: OverridesReport["pins"][number]): string =>
  `${nameOfPin(pin)} is pinned to ${pin.node}`

const readOverrides = askOverrides(OverridesApi, (agent) => agent.steering.steering())

/** `coterie pin` without a subcommand. */
export const showPins = Effect.gen(function* () {
  const report = yield* readOverrides
  yield* printReport(OverridesReport, report, () =>
    report.pins.length === 0 ? ["nothing is pinned"] : report.pins.map(describePin)
  )
})

const showOverrides = Effect.gen(function* () {
  const report = yield* readOverrides
  yield* printReport(OverridesReport, report, ({ weak }) => {
    const { drained, pins, record } = report
    return [
      drained.length === 0 ? "no node is drained" : `drained: ${drained.join(", ")}`,
      ...(report.pausedUntil === undefined ? [] : [describePause(report)]),
      ...pins.map(describePin),
      ...record.map(({ at, decision }) => weak(`${at}  ${decision}`))
    ]
  })
})

const hasCounted = ({ holds }: NodeDrainReport): boolean => holds.some(({ count }) => count !== undefined)

const describeDrain = ({ decided, draining, holds, member }: NodeDrainReport): ReadonlyArray<string> => [
  decided
    ? `${member} is drained until coterie undrain ${member}, even across restarts`
    : `${member} is draining until coterie undrain ${member} or a restart of its agent`,
  ...(holds.length > 0 ? [`still there: ${describeWorkloads(holds)}`] : []),
  ...(holds.length === 0 && draining ? ["nothing is left there"] : [])
]

const describeUndrain = ({ member, undrained = [member] }: NodeDrainReport): string => {
  if (undrained.length === 0) return `${member} was not drained, so nothing changed; coterie drain lists what is`
  return `${member} is no longer drained${undrained.includes(member) ? "" : `; it was drained as ${undrained.join(" and ")}`}`
}

const describePause = ({ pausedUntil }: OverridesReport): string =>
  `automatic moves are paused until ${pausedUntil}; drains continue`

/**
 * Ends the wait for a drain that was taken back. `read`, which fails once the drain that `begun` reports is over.
 * `steering` asks the agents' leader.
 */
export const whileDrained = <E, R>(
  begun: NodeDrainReport,
  read: Effect.Effect<NodeDrainReport, E, R>,
  steering: Effect.Effect<OverridesReport, E, R>
): Effect.Effect<NodeDrainReport, E | CliFailure, R> => {
  const { member } = begun
  const ended = (cause: string) =>
    new CliFailure({
      code: exitCode.underWay,
      detail: `the drain ended before ${member} was empty: ${cause}`
    })
  let wasDraining = begun.draining
  return Effect.gen(function* () {
    const report = yield* read
    if (report.decided) return report
    if (!begun.decided) {
      if (wasDraining && !report.draining) return yield* ended("it was undrained, or its agent restarted")
      wasDraining = report.draining
      return report
    }
    // The node's own copy of the decisions may not have the drain yet.
    const confirmed = yield* Effect.orElseSucceed(steering, () => undefined)
    if (confirmed === undefined || confirmed.drained.includes(member)) return report
    const undrained = describeDecision({ _tag: "undrain", node: member })
    // The operator's name may precede the action, and a reason may follow it.
    const entry = confirmed.record.findLast(({ decision }) => ` ${decision.split(": ")[0]}`.endsWith(` ${undrained}`))
    return yield* ended(entry?.decision ?? undrained)
  })
}
