/** Records the coordinator's steps in events, log lines and metrics. */
import { makeLoopMetrics } from "@coterie/membership"
import { Effect, Metric } from "effect"

import { EventLog } from "../../../runtime/events/EventLog.ts"
import { backupStateOf, failingBackups } from "../backups/core/backupState.ts"
import { describeMove, moveReasons } from "../model/core/describeMove.ts"
import type { StepReply } from "../model/nodeCalls.ts"
import { type Round, runningMoves } from "../scheduler/core/Round.ts"
import type { Task } from "../scheduler/core/selectTasks.ts"
import type { ClusterState } from "../state/core/ClusterState.ts"
import { type CoordinatedGroup, groupState, healthOfVoters, sourceOf } from "../state/core/groupStatus.ts"
import { usageOf } from "../tenants/core/limits.ts"

export const loopMetrics = makeLoopMetrics<"host" | "orders" | "step" | "wanted">("replicas_loop")

const moves = Metric.counter("replicas_moves_total", {
  description: "Moves of replicas that began, were done or were cancelled, by cause",
  incremental: true
})

const groups = Metric.gauge("replicas_groups", {
  description: "Replicated groups by state; reported by the agents' leader"
})

const unhealthy = Metric.gauge("replicas_unhealthy_group", {
  description: "1 for each group that is degraded or unavailable, by name; reported by the agents' leader"
})

const voterHealth = Metric.gauge("replicas_unhealthy_voter", {
  description: "1 for each voter that is not healthy, by group, member and health; reported by the agents' leader"
})

const healthGauges = ({ cluster }: Round) =>
  [...cluster.groups.values()].flatMap((status) =>
    (healthOfVoters({ cluster, status }) ?? [])
      .filter(({ state }) => state !== "healthy")
      .map(
        ({ name, node = name, state }) =>
          [Metric.withAttributes(voterHealth, { group: status.group, member: node, health: state }), 1] as const
      )
  )

const usage = {
  sizeBytes: Metric.gauge("replicas_group_size_bytes", {
    description: "The database of each group's largest replica; reported by the agents' leader"
  }),
  maxBytes: Metric.gauge("replicas_group_max_size_bytes", {
    description: "The limit of each group that has one; reported by the agents' leader"
  }),
  memoryBytes: Metric.gauge("replicas_group_memory_bytes", {
    description: "The resident memory of each group's largest replica; reported by the agents' leader"
  })
}

const usageGauges = (status: CoordinatedGroup) => {
  const used = usageOf(status)
  return (["sizeBytes", "maxBytes", "memoryBytes"] as const).flatMap((key) =>
    used[key] === undefined ? [] : [[Metric.withAttributes(usage[key], { group: status.group }), used[key]] as const]
  )
}

const moveAge = Metric.gauge("replicas_move_age_seconds", {
  description: "Age of each running move, by group and stage; reported by the agents' leader"
})

const count = (cause: string, outcome: string) => Metric.update(Metric.withAttributes(moves, { cause, outcome }), 1)

/** Records a step that was carried out. `status` is from before the step. */
export const recordStep = Effect.fnUntraced(function* (
  { host, sent, summary }: StepReply,
  { group, planned }: Task,
  status: CoordinatedGroup,
  cluster: ClusterState
) {
  yield* Effect.logInfo("a step of a group's replicas", { event: "replicas.step", group, step: summary })

  const action = host?.order._tag ?? sent?.change
  const intent = status.intents.find(({ name }) => name === host?.order.name)
  if (action === "Remove" || action === "Destroy") yield* announce(`${group}: ${summary}`)
  if (action === "Prepare" && planned !== undefined && intent === undefined) {
    yield* announce(`${describeMove(planned)} began, because ${moveReasons[planned.cause]}`)
    yield* count(planned.cause, "began")
  }
  if ((action === "Finish" || action === "Cancel") && intent !== undefined) {
    const move = describeMove({ group, from: sourceOf(intent, cluster), to: intent.node })
    yield* announce(action === "Finish" ? `${move} is done` : `${move} is cancelled (${summary})`)
    yield* count(intent.cause, action === "Finish" ? "done" : "cancelled")
  }
})

/**
 * Returns a function that sets the gauges from a round. They are removed when the scope closes, as another agent then
 * reports them.
 */
export const makeGauges = Effect.gen(function* () {
  let shown: ReadonlyArray<Metric.Gauge<number>> = []
  const clear = Effect.suspend(() => Effect.forEach(shown, (gauge) => Metric.remove(gauge), { discard: true }))
  yield* Effect.addFinalizer(() => clear)
  return Effect.fnUntraced(function* (round: Round) {
    const all = round.cluster.groups
    const byState = Map.groupBy(all.values(), groupState)
    const values = [
      ...(["ok", "moving", "degraded", "unavailable", "unmanaged"] as const).map(
        (state) => [Metric.withAttributes(groups, { state }), byState.get(state)?.length ?? 0] as const
      ),
      ...(["degraded", "unavailable"] as const).flatMap((state) =>
        (byState.get(state) ?? []).map(({ group }) => [Metric.withAttributes(unhealthy, { group, state }), 1] as const)
      ),
      ...healthGauges(round),
      ...[...all.values()].flatMap(usageGauges),
      ...backupGauges(all.values(), round.cluster),
      ...runningMoves(round).map(({ ageMs, group }) => {
        const stage = all.get(group)?.moves[0]?.stage ?? "prepared"
        return [Metric.withAttributes(moveAge, { group, stage }), ageMs / 1000] as const
      })
    ]
    yield* clear
    shown = values.map(([gauge]) => gauge)
    for (const [gauge, value] of values) yield* Metric.update(gauge, value)
  })
})

export const announce = (reason: string) =>
  EventLog.use((log) => log.record({ _tag: "notice", notice: "Replicas", reason }))

const backupAge = Metric.gauge("replicas_backup_age_seconds", {
  description: "Age of each group's latest backup; reported by the agents' leader"
})

const backupOverdue = Metric.gauge("replicas_backup_overdue", {
  description: "1 for each group whose backup is overdue; reported by the agents' leader"
})

const backupFailing = Metric.gauge("replicas_backup_failing", {
  description: "1 for each member that keeps failing to take or copy backups, by step; reported by the agents' leader"
})

/** Yields each gauge of backups with its value. */
function* backupGauges(
  groups: Iterable<CoordinatedGroup>,
  cluster: ClusterState
): Iterable<readonly [Metric.Gauge<number>, number]> {
  for (const status of groups) {
    const { group } = status
    const state = backupStateOf(status, cluster)
    if (state?.ageMs !== undefined) yield [Metric.withAttributes(backupAge, { group }), state.ageMs / 1000]
    if (state?.isOverdue === true) yield [Metric.withAttributes(backupOverdue, { group }), 1]
  }
  for (const [member, node] of cluster.nodes) {
    if (failingBackups(node).length > 0) yield [Metric.withAttributes(backupFailing, { member, step: "take" }), 1]
    if (node.backups?.copyProblem !== undefined)
      yield [Metric.withAttributes(backupFailing, { member, step: "copy" }), 1]
  }
}
