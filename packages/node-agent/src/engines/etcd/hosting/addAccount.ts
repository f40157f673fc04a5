/**
 * Gives the agents a user in a new group, so that they can change its members while its tenant has authentication
 * enabled.
 */
import { Effect, Redacted } from "effect"

import type { Access } from "../../askReplica.ts"
import { userOf } from "../../credentials.ts"
import type { BackupLogin } from "../../EngineHosting.ts"
import { adminOf } from "./adminOf.ts"

/** A backup from another platform may have this user, with another password. */
const putUser = Effect.fnUntraced(function* (access: Access, url: string, login?: BackupLogin) {
  const user = yield* Effect.mapError(userOf(access.engine, access.key), ({ message }) => message)
  if (user === undefined) return yield* Effect.fail(`${access.key} has no user`)
  yield* (yield* adminOf(access, url, login)).putRootUser(user.username, Redacted.value(user.password))
}, Effect.scoped)

/** Returns warnings. It adds no role, so the tenant's own `role add root` still succeeds. */
export const addAccount = (access: Access, url: string): Effect.Effect<ReadonlyArray<string>> =>
  putUser(access, url).pipe(
    Effect.tapError((detail) => Effect.logWarning("a new group did not get the agents' user", { detail })),
    Effect.match({
      onSuccess: () => [],
      onFailure: (why) => [`the group did not get the agents' user: ${why}`]
    })
  )

/** A restored group cannot grow unless the agents have the role `root` in it. Returns warnings. */
export const gainAccess = Effect.fnUntraced(function* (access: Access, url: string, login?: BackupLogin) {
  const { username } = access.engine
  const { key } = access
  if (yield* (yield* adminOf(access, url)).isRoot) return []
  const cause = "the backup has authentication enabled"
  const remedy = "give the password of its user root with --password-file"
  if (username === undefined)
    return yield* Effect.fail(
      `${cause}, and the agents have no account; set ${key}.username and ${key}.password_file on every machine, run coterie reload, and ${remedy}`
    )
  if (login === undefined)
    return yield* Effect.fail(
      `${cause}, and the agents' user ${username} is missing there, has another password, or lacks the role root; ${remedy}, so that Coterie can set that user up`
    )
  if (!(yield* (yield* adminOf(access, url, login)).isRoot))
    return yield* Effect.fail(
      `${cause}, and the given password is wrong, or its user lacks the role root; check --username and --password-file`
    )
  yield* putUser(access, url, login)
  return [`the group's user ${username} now has the agents' password and the role root`]
}, Effect.scoped)
