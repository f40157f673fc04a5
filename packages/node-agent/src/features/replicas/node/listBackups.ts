/** Lists the backups on all nodes, without a coordinator. */
import { Membership } from "@coterie/membership"
import { Clock, Effect } from "effect"

import { delegate } from "../../../runtime/peers/delegate.ts"
import { Status } from "../../../runtime/status/Status.ts"
import { listBackupsCall } from "../model/backupCalls.ts"
import type { ListedBackup } from "../model/responses.ts"
import type { CheckedHost, HostedBackup } from "./checkedHost.ts"

/** The node's own latest backup of each id. One from the future has an unknown age, and must not stop the schedule. */
export const latestById = (
  files: ReadonlyArray<HostedBackup>,
  now: number
): ReadonlyMap<string, HostedBackup> =>
  new Map(
    files
      .filter(({ isOwn, takenAt }) => isOwn && takenAt <= now)
      .toSorted((one, other) => one.takenAt - other.takenAt)
      .map((file) => [file.id, file])
  )

export const asListed = (
  { id, isCopied, name, sizeBytes, takenAt }: HostedBackup,
  node: string,
  now: number
): ListedBackup => ({ name, id, node, ageMs: Math.max(0, now - takenAt), sizeBytes, isCopied })

/** Serves until the scope closes. Returns a function that lists a group's backups, newest first. */
export const serveBackupList = Effect.fnUntraced(function* (host: CheckedHost) {
  const [{ members, self }, { retiredMembers }] = [yield* Membership, yield* Status]
  const listAt = yield* delegate(
    listBackupsCall,
    Effect.fnUntraced(function* ({ group }) {
      const files = host.backups ? yield* host.backups.list : []
      const now = yield* Clock.currentTimeMillis
      const wanted =
        group === undefined
          ? [...latestById(files, now).values()]
          : files.filter((one) => one.group === group)
      return wanted.map((file) => asListed(file, self, now))
    })
  )
  return Effect.fnUntraced(function* (group: string | undefined) {
    const retired = yield* retiredMembers
    const nodes = (yield* members).filter(({ id }) => !retired.includes(id))
    const lists = yield* Effect.forEach(
      nodes,
      ({ id, state }) =>
        state === "dead" || state === "left"
          ? Effect.undefined
          : Effect.orElseSucceed(listAt(id, { group }), () => undefined),
      { concurrency: "unbounded" }
    )
    return {
      backups: lists.flatMap((list) => list ?? []).toSorted((one, other) => one.ageMs - other.ageMs),
      unreachable: nodes.flatMap(({ id }, index) => (lists[index] === undefined ? id : [])).toSorted()
    }
  })
})
