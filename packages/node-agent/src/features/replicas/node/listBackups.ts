/** Lists the backups on all nodes, without a coordinator. */
import { Membership } from "@coterie/membership"
import { Clock, Effect, Struct } from "effect"

import { toSentence } from "../../../hosting/replicaFailure.ts"
import { delegate } from "../../../peers/delegate.ts"
import { Status } from "../../../runtime/status/Status.ts"
import { listBackupsCall } from "../model/backupCalls.ts"
import { markOf } from "../model/core/marks.ts"
import type { ListedBackup } from "../model/responses.ts"
import type { HostedBackup } from "./checkedHost.ts"
import type { LocalNode } from "./localReplicas.ts"

export interface LocalBackup extends HostedBackup {
  readonly isSuspect?: boolean | undefined
}

/** The host's backups. A damaged file is suspect, and so are those of a damaged replica after its last verified one. */
export const localBackupsOf = Effect.fnUntraced(function* ({ host, marks }: LocalNode) {
  const files = host.backups ? yield* host.backups.list : []
  const marked = files.filter(
    ({ group, replica = "" }) => markOf(marks.current(), { group, name: replica }) !== undefined
  )
  const isVouchedFor = ({ replica, takenAt }: HostedBackup) =>
    marked.some((one) => one.replica === replica && one.isVerified === true && one.takenAt >= takenAt)
  const suspect = new Set(marked.filter((file) => !isVouchedFor(file)))
  return files.map((file): LocalBackup =>
    suspect.has(file) || file.isDamaged === true ? Object.assign({ isSuspect: true }, file) : file
  )
})

const isMisdated = (file: HostedBackup, now: number): boolean => file.isMisdated === true || file.takenAt > now

/**
 * The node's own latest backup of each id that is not suspect. One from the future has an unknown age, and must not
 * stop the schedule.
 */
export const latestById = (files: ReadonlyArray<LocalBackup>, now: number): ReadonlyMap<string, HostedBackup> =>
  new Map(
    files
      .filter((file) => file.isOwn && file.isSuspect !== true && !isMisdated(file, now))
      .toSorted((one, other) => one.takenAt - other.takenAt)
      .map((file) => [file.id, file])
  )

export const asListed = (file: LocalBackup, node: string, now: number): ListedBackup => ({
  ...Struct.pick(file, ["name", "id", "sizeBytes", "isCopied", "isSuspect", "unchecked"]),
  node,
  ageMs: Math.max(0, now - file.takenAt),
  ...(file.replica !== undefined && file.unchecked === undefined && { isChecked: true }),
  ...(isMisdated(file, now) && { isMisdated: true })
})

const newestFirst = (one: ListedBackup, other: ListedBackup): number =>
  Number(one.isMisdated === true) - Number(other.isMisdated === true) || one.ageMs - other.ageMs

/** Serves until the scope closes. Returns a function that lists a group's backups, newest first. */
export const serveBackupList = Effect.fnUntraced(function* (node: LocalNode) {
  const { members, self } = yield* Membership
  const { retiredMembers } = yield* Status
  const listAt = yield* delegate(
    listBackupsCall,
    Effect.fnUntraced(function* ({ group }) {
      const files = yield* localBackupsOf(node)
      const now = yield* Clock.currentTimeMillis
      const wanted =
        group === undefined ? [...latestById(files, now).values()] : files.filter((one) => one.group === group)
      return wanted.map((file) => asListed(file, self, now))
    }, toSentence)
  )
  return Effect.fnUntraced(function* (group: string | undefined) {
    const retired = yield* retiredMembers
    const nodes = (yield* members).filter(({ id }) => !retired.includes(id))
    const lists = yield* Effect.forEach(
      nodes,
      ({ id, state }) =>
        state === "dead" || state === "left"
          ? Effect.undefined
          : // The call's own timeout does not apply to this node.
            Effect.orElseSucceed(Effect.timeout(listAt(id, { group }), "3 seconds"), () => undefined),
      { concurrency: "unbounded" }
    )
    return {
      backups: lists.flatMap((list) => list ?? []).toSorted(newestFirst),
      unreachable: nodes.flatMap(({ id }, index) => (lists[index] === undefined ? id : [])).toSorted()
    }
  })
})
