/** Takes a backup on request. It asks the nodes, so it works without a coordinator. */
import { listed } from "@coterie/election/rules"
import { Effect } from "effect"

import { EngineUnavailable } from "../../../api/problems.ts"
import { messageOf } from "../../../system/attempt.ts"
import type { BackupTaker } from "../backups/takeBackup.ts"
import type { EndpointsReport } from "../model/responses.ts"
import { BackupFailed } from "./routes.ts"

/**
 * Tries one voter after the other. The leader comes late, because every write waits for it. The nodes that could not
 * list their backups come last. `hold` says why the agents keep other replicas stopped.
 */
export const backUpNow = Effect.fnUntraced(function* (
  { takeAt }: BackupTaker,
  { endpoints, group }: Omit<typeof EndpointsReport.Type, "schema">,
  unreachable: ReadonlyArray<string>,
  hold: string | undefined
) {
  const order = endpoints
    .toReversed()
    .toSorted((one, other) => Number(unreachable.includes(one.node)) - Number(unreachable.includes(other.node)))
  const failures = new Map<string, ReadonlyArray<string>>()
  for (const { name, node } of order) {
    const result = yield* Effect.result(takeAt(node, { group, name }))
    if (result._tag === "Success") return { schema: "group-backup/v1" as const, group, ...result.success }
    const why = messageOf(result.failure)
    failures.set(why, [...(failures.get(why) ?? []), node])
  }
  if (failures.size === 0) return yield* new EngineUnavailable({ detail: `no voter of group ${group} is running` })
  const reasons = [...failures].map(([why, nodes]) => `on ${listed(nodes.toSorted())}, ${why}`)
  return yield* new BackupFailed({
    detail: `group ${group} was not backed up: ${reasons.concat(hold ?? []).join("; ")}`
  })
})
