/**
 * Explains files that belong to another user. One run as root replaces some of the service's files by files that only
 * root can open. They are intact, so the remedy is `chown`, and never to delete or restore them.
 */
import { constants, readFileSync } from "node:fs"
import { access, readdir, stat } from "node:fs/promises"
import { dirname, join } from "node:path"

import { Effect, Predicate } from "effect"

import { codeOf } from "./attempt.ts"

const ownUid = (): number | undefined => process.geteuid?.()

const userName = (uid: number): string | undefined => {
  try {
    const users = readFileSync("/etc/passwd", "utf8").split("\n")
    return users.map((line) => line.split(":")).find((fields) => fields[2] === String(uid))?.[0]
  } catch {
    return undefined
  }
}

const describeUser = (uid: number): string => userName(uid) ?? `user ${uid}`

/** The path itself, or else the nearest directory above it that this user can see. */
const nearest = (path: string): Promise<{ readonly path: string; readonly uid: number }> =>
  stat(path).then(
    ({ uid }) => ({ path, uid }),
    (cause: unknown) => (dirname(path) === path ? Promise.reject(cause) : nearest(dirname(path)))
  )

/** For a path that this user may not open or create. Undefined if the owner is not the cause. */
const describeOwner = async (denied: string): Promise<string | undefined> => {
  const found = await nearest(denied).catch(() => undefined)
  const own = ownUid()
  return found === undefined || own === undefined || found.uid === own
    ? undefined
    : `${found.path} belongs to ${describeUser(found.uid)}, and the agent runs as ${describeUser(own)}`
}

/** Names the owner if a system error says that permission was denied. */
export const ownerIn = (cause: unknown): Effect.Effect<string | undefined> =>
  codeOf(cause) === "EACCES" && Predicate.hasProperty(cause, "path")
    ? Effect.promise(() => describeOwner(String(cause.path)))
    : Effect.undefined

/** The paths at or below this one that belong to another user, and that this user cannot both read and write. */
export const foreignFiles = async (path: string): Promise<ReadonlyArray<string>> => {
  const found = ownUid() === 0 ? undefined : await stat(path).catch(() => undefined)
  if (found === undefined) return []
  const isDenied = () =>
    access(path, constants.R_OK | constants.W_OK).then(
      () => false,
      () => true
    )
  if (found.uid !== ownUid() && (await isDenied())) return [path]
  const entries = found.isDirectory() ? await readdir(path, { withFileTypes: true }).catch(() => []) : []
  const inside = entries.filter((entry) => !entry.isSymbolicLink() && entry.name !== "lost+found")
  return (await Promise.all(inside.map(({ name }) => foreignFiles(join(path, name))))).flat()
}

/** A sentence with the remedy, for one of the `foreignFiles` of a directory. */
export const describeForeign = async (path: string, directory: string): Promise<string> => {
  const own = ownUid() ?? 0
  return `${(await describeOwner(path)) ?? path}; run chown -R ${userName(own) ?? own} ${directory}`
}

/** Warns if root is about to write into the directory of another user. */
export const warnOfRoot = Effect.fnUntraced(function* (directory: string) {
  if (ownUid() !== 0) return
  const uid = yield* Effect.promise(() =>
    nearest(directory).then(
      ({ uid }) => uid,
      () => 0
    )
  )
  if (uid !== 0)
    yield* Effect.logWarning(
      `the agent runs as root, but ${directory} belongs to ${describeUser(uid)}, who cannot open the files or stop the replicas that root leaves behind; run the agent as that user, and first run chown -R ${userName(uid) ?? uid} ${directory}`,
      { event: "agent.other_owner" }
    )
})
