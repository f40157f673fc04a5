/** Starts a node's part in backups: it takes them on request and on schedule, and has the host delete old ones. */
import { Cache, Clock, Effect, Exit } from "effect"

import { toSentence, warnOf } from "../../../hosting/replicaFailure.ts"
import { delegate } from "../../../peers/delegate.ts"
import type { InspectingNode } from "../health/Inspector.ts"
import { checkBackupCall } from "../model/backupCalls.ts"
import { union } from "../model/core/groupIds.ts"
import type { CheckedHost } from "../node/checkedHost.ts"
import { latestById, type LocalBackup, localBackupsOf } from "../node/listBackups.ts"
import type { LocalNode } from "../node/localReplicas.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import type { LastReports } from "../state/lastReports.ts"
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

/** The last backup of an id may stay for good, so only every sixth poll asks the other nodes for a newer one. */
const pollsPerRequest = 6

/** Clocks are rounded and adjusted, so two backups within this time count as equally old. */
const marginMillis = 1000

/** Tells the host what it must know before it deletes its last backup of an id. Runs until the scope closes. */
const pruneBackups = Effect.fnUntraced(function* (
  node: LocalNode,
  backups: NonNullable<CheckedHost["backups"]>,
  { afterEachPoll, askForEnds, backupsOf, ends }: NodeCalls
) {
  const checkAt = yield* delegate(checkBackupCall, ({ name }) => toSentence(backups.isSound(name)))
  // The host may keep a file for its own reasons, and each check reads the whole of the other one.
  const checks = yield* Cache.makeWith(
    ({ name, node: at }: Record<"name" | "node" | "replaced", string>) => checkAt(at, { name }),
    { capacity: 10_000, timeToLive: (exit) => (Exit.isSuccess(exit) && exit.value ? "1 hour" : 0) }
  )
  const prune = Effect.fnUntraced(function* (mayAsk: boolean) {
    const files = yield* localBackupsOf(node)
    // This node reads its clock before the others measure their backups' ages. So two nodes can never each take the
    // other's backup for the newer one.
    const now = yield* Clock.currentTimeMillis
    const latest = [...latestById(files, now).values()]
    const doubtful = files.filter(({ isMisdated, isSuspect }) => isMisdated === true || isSuspect === true)
    const expired = [...latest, ...doubtful].filter(
      ({ expiresAt, isCopied }) => mayAsk && expiresAt < now && isCopied !== false
    )
    const all = expired.length === 0 ? [] : (yield* Effect.andThen(askForEnds, backupsOf(undefined))).backups
    const byId = Map.groupBy(all, ({ id }) => id)
    const isSuperseded = Effect.fnUntraced(function* ({ id, name, takenAt }: LocalBackup) {
      for (const other of byId.get(id) ?? []) {
        if (other.name === name || other.ageMs >= now - takenAt - marginMillis) continue
        const check = Cache.get(checks, { name: other.name, node: other.node, replaced: name })
        if (yield* Effect.orElseSucceed(check, () => false)) return true
      }
      return false
    })
    const superseded = yield* Effect.filter(expired, isSuperseded)
    yield* backups.prune({
      suspect: files.flatMap(({ isSuspect, name }) => (isSuspect === true ? name : [])),
      endedIds: union(files.map(({ id }) => id)).filter((id) => (ends.get(id) ?? "abandoned") !== "abandoned"),
      superseded: superseded.map(({ name }) => name)
    })
  })
  let polls = 0
  yield* Effect.suspend(() => prune(polls++ % pollsPerRequest === 0)).pipe(
    Effect.catch(warnOf("cannot delete expired backups")),
    afterEachPoll
  )
})
