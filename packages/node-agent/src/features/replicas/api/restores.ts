/**
 * Creates or restores a group from a backup. The node that has the file takes the first replica, so that the file
 * travels at most once.
 */
import { formatBytes } from "@coterie/election/rules"
import { Membership } from "@coterie/membership"
import { Effect, Fiber } from "effect"
import type { HttpServerRequest } from "effect/http/HttpServerRequest"

import { withUpload } from "../../../api/server/uploads.ts"
import { describeName, saysEmpty, uncheckedWarning } from "../../../hosting/backups/describeBackup.ts"
import { messageOf } from "../../../system/attempt.ts"
import type { Coordinator } from "../coordinator/askCoordinator.ts"
import type { RestoreRequest } from "../model/coordinatorCalls.ts"
import { type BackupOrigin, emptyRefusal, whyForeign } from "../model/core/unfitBackup.ts"
import { refuse } from "../model/errors.ts"
import type { Backup } from "../node/bootstrap.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import { loginHeader, originHeader } from "./routes.ts"

type Wanted = Omit<RestoreRequest, "from" | "node">

/** Runs `use` on the backup that is the request's body. */
export const withBackup = <A, E>(http: HttpServerRequest, use: (backup: Backup) => Effect.Effect<A, E>) =>
  withUpload(http, (bytes) => Effect.flatMap(backupLogin(http), (login) => use({ _tag: "backup", bytes, login })))

export const makeRestores = Effect.fnUntraced(function* (coordinator: Coordinator, nodes: NodeCalls) {
  const { self } = yield* Membership
  const scope = yield* Effect.scope
  const recordOf = (group: string) => Effect.catchTag(coordinator.show(group), "NotThere", () => Effect.undefined)
  const create = Effect.fnUntraced(function* (request: Parameters<Coordinator["create"]>[0], backup: Backup) {
    const { order, ...change } = yield* coordinator.create({ ...request, backupAt: self })
    if (order === undefined) return change
    const tell = (hasFailed: boolean) => coordinator.restored({ group: order.group, id: order.spec.id, hasFailed })
    const restoring = nodes.restore(order, backup).pipe(
      Effect.mapError(({ message }) => refuse(`nothing was restored: ${message}`)),
      Effect.onError(() => Effect.ignore(tell(true))),
      // The next coordinator finds the replica by itself.
      Effect.tap(() => Effect.catchTag(tell(false), "LeaderUnavailable", () => Effect.void))
    )
    // A caller that leaves ends the upload, and the coordinator must still learn of that.
    const warnings = yield* Fiber.join(yield* Effect.forkIn(restoring, scope))
    return { ...change, sentences: [...change.sentences, ...warnings] }
  })
  const requireOwn = Effect.fnUntraced(function* (group: string, origin: BackupOrigin | undefined) {
    // The restore itself says what to do about a group that does not exist.
    const current = origin && (yield* recordOf(group))
    if (current === undefined) return
    const why = whyForeign(origin, group, (id) => id === current.id || nodes.ends.get(id) === "voided")
    if (why !== undefined) return yield* refuse(why)
  })
  /** The backups of a deleted group are listed only until a new group takes its name. */
  const list = Effect.fnUntraced(function* (group: string) {
    const all = yield* nodes.backupsOf(group)
    const own = all.backups.filter(({ id }) => nodes.ends.get(id) !== "deleted")
    if (own.length === all.backups.length) return all
    const isFree = yield* Effect.match(Effect.timeout(recordOf(group), "3 seconds"), {
      onSuccess: (record) => record === undefined,
      onFailure: () => own.length === 0
    })
    return isFree ? all : { ...all, backups: own }
  })
  const fromFile = Effect.fnUntraced(function* (request: Wanted, backup: Backup, http: HttpServerRequest) {
    const [, group, id] = /^(\S+) (\S+)$/.exec(http.headers[originHeader] ?? "") ?? []
    if (group !== undefined && id !== undefined) yield* requireOwn(request.group, { group, id })
    const { built, key } = yield* nodes.offerUpload(backup)
    const change = yield* coordinator.restore({ ...request, node: self, from: { _tag: "Upload", key } })
    if (change.isDone) return change
    // The upload may outlast the coordinator's response.
    const warnings = yield* Effect.mapError(built, ({ message }) => refuse(`nothing was restored: ${message}`))
    return { ...change, sentences: [...change.sentences, ...warnings] }
  }, Effect.scoped)
  const fromListed = Effect.fnUntraced(function* (request: Wanted, name: string, http: HttpServerRequest) {
    const { group } = request
    const login = yield* backupLogin(http)
    const file = (yield* nodes.backupsOf(group)).backups.find((one) => one.name === name)
    if (file === undefined)
      return yield* refuse(
        `no responding node has the backup ${name} of group ${group}; coterie group backups ${group} lists them, and --from takes a file`
      )
    const { id, node, sizeBytes } = file
    yield* requireOwn(group, { group, id })
    const change = yield* coordinator.restore({ ...request, node, from: { _tag: "Listed", name, login } })
    if (request.dryRun !== true) return change
    const content = yield* nodes
      .describeBackup(node, { name })
      .pipe(
        Effect.catch((failure) =>
          Effect.succeed([
            `the backup has ${formatBytes(sizeBytes)}`,
            uncheckedWarning(`on ${node}, ${messageOf(failure)}`)
          ])
        )
      )
    if (saysEmpty(content)) return yield* refuse(emptyRefusal)
    const doubts =
      file.isSuspect === true
        ? ["warning: the backup is suspect, because the file or its replica was found damaged"]
        : []
    return {
      ...change,
      sentences: [...change.sentences, ...describeName(name), ...content, ...doubts]
    }
  })
  return { create, fromFile, fromListed, list }
})

/** The credentials of an account in a backup travel in a header, because the audit log records the query. */
const backupLogin = Effect.fnUntraced(function* ({ headers }: HttpServerRequest) {
  const value = headers[loginHeader]
  if (value === undefined) return undefined
  const [, username, password] = /^([^:]+):(.*)$/s.exec(Buffer.from(value, "base64").toString()) ?? []
  if (username !== undefined && password !== undefined) return { username, password }
  return yield* refuse(`the header ${loginHeader} must be USER:PASSWORD in base64`)
})
