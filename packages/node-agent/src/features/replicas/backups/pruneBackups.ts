/** Tells the host what it must know before it deletes its last backup of an id. */
import { Clock, Effect } from "effect"

import { warnOf } from "../../../runtime/replicaFailure.ts"
import { union } from "../model/core/groupIds.ts"
import type { CheckedHost } from "../node/checkedHost.ts"
import { latestById, localBackupsOf } from "../node/listBackups.ts"
import type { LocalNode } from "../node/localReplicas.ts"
import type { NodeCalls } from "../node/serveNode.ts"

/** An id's very last backup may stay for good, so the other nodes are asked only every so many polls. */
const pollsPerRequest = 6

/** Clocks are rounded and adjusted, so files that are closer than this count as equally old. */
const marginMillis = 1000

/** Runs until the scope closes. */
export const pruneBackups = Effect.fnUntraced(function* (
  node: LocalNode,
  backups: NonNullable<CheckedHost["backups"]>,
  { afterEachPoll, askForEnds, backupsOf, ends }: NodeCalls
) {
  const prune = Effect.fnUntraced(function* (mayAsk: boolean) {
    const files = yield* localBackupsOf(node)
    // The others measure their ages later, so no two nodes can each take the other's file for the newer one.
    const now = yield* Clock.currentTimeMillis
    const latest = [...latestById(files, now).values()]
    const doubtful = files.filter(({ isMisdated, isSuspect }) => isMisdated === true || isSuspect === true)
    const expired = [...latest, ...doubtful].filter(({ expiresAt }) => mayAsk && expiresAt < now)
    const all = expired.length === 0 ? [] : (yield* Effect.andThen(askForEnds, backupsOf(undefined))).backups
    const byId = Map.groupBy(all, ({ id }) => id)
    yield* backups.prune({
      suspect: files.flatMap(({ isSuspect, name }) => (isSuspect === true ? name : [])),
      endedIds: union(files.map(({ id }) => id)).filter((id) => (ends.get(id) ?? "abandoned") !== "abandoned"),
      superseded: expired.flatMap(({ id, name, takenAt }) =>
        byId.get(id)?.some((other) => other.name !== name && other.ageMs < now - takenAt - marginMillis) === true
          ? name
          : []
      )
    })
  })
  let polls = 0
  yield* Effect.suspend(() => prune(polls++ % pollsPerRequest === 0)).pipe(
    Effect.catch(warnOf("cannot delete expired backups")),
    afterEachPoll
  )
})
