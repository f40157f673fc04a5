/** An operator declares that a marked replica's data is right. */
import { Effect } from "effect"

import { EngineHealth } from "../../../runtime/engines/EngineHealth.ts"
import { runIdOf } from "../health/Inspector.ts"
import type { ClearRequest } from "../model/coordinatorCalls.ts"
import { markOf } from "../model/core/marks.ts"
import { noSuchGroup, refuse } from "../model/errors.ts"
import { type ActiveRound, snapshotOf } from "../reconciler/GroupTools.ts"
import { announce } from "../reconciler/recordStep.ts"
import { nodeOfMember } from "../state/core/ClusterState.ts"
import { idOf } from "./preconditions.ts"

export const clearMark = Effect.fnUntraced(function* (request: ClearRequest, { tools }: ActiveRound) {
  const [{ by, dryRun, group, node }, { marks }] = [request, tools.nodes]
  const { cluster, status } = yield* snapshotOf(group, tools)
  if (status.wanted === undefined) return yield* noSuchGroup(group)
  const [mark] = (status.identity?.members ?? [])
    .filter((name) => name === node || nodeOfMember(name, cluster.nodes) === node)
    .flatMap((name) => markOf(marks.current(), { group, name }) ?? [])
  if (mark === undefined) return yield* refuse(`no member of group ${group} on ${node} is marked as damaged`)
  const { name } = mark
  if (status.identity?.discarded.includes(name) === true)
    return yield* refuse(`${name} is being replaced already; its data stays for replicas.host.keepRemoved`)
  const sentences = [`${name} gets clients and backups again, although ${mark.reason}`]
  const change = { group, id: idOf(status), replica: name, isDone: dryRun !== true, sentences }
  if (dryRun === true) return change
  // The replica may have restarted since it was marked.
  const [engine] = yield* (yield* EngineHealth).about({ groups: [group] })
  yield* marks.change({
    ...mark,
    kind: "damaged",
    isSet: false,
    runId: runIdOf(mark, engine?.reading) ?? mark.runId
  })
  yield* marks.change({ group, name, kind: "diskFull", isSet: false })
  yield* announce(`${group}: ${by} cleared the mark of ${name}`)
  return (yield* marks.share)
    ? change
    : yield* refuse("no agent could store the change, so the mark may return; check their disks")
})
