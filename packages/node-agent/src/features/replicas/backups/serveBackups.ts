/** Starts a node's part in backups. */
import { Effect } from "effect"

import type { InspectingNode } from "../health/Inspector.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import type { LastReports } from "../state/lastReports.ts"
import { pruneBackups } from "./pruneBackups.ts"
import { scheduleBackups } from "./scheduleBackups.ts"
import { serveBackupTaker } from "./takeBackup.ts"

/** Runs until the scope closes. An agent whose host takes no backups still passes requests on. */
export const serveBackups = Effect.fnUntraced(function* (node: InspectingNode, calls: NodeCalls, reports: LastReports) {
  const taker = yield* serveBackupTaker(node, calls, reports)
  const { backups } = node.host
  if (backups !== undefined) {
    yield* scheduleBackups(node, backups, taker, calls)
    yield* pruneBackups(node, backups, calls)
  }
  return taker
})
