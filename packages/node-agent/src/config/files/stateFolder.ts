/** Where this node keeps what must survive a restart. */
import { constants, existsSync } from "node:fs"
import { access } from "node:fs/promises"
import { resolve } from "node:path"

import { makeFolder } from "@coterie/membership/internal/replaceFile"
import { Config, Effect, Layer } from "effect"
import { UserDirectories } from "effect/persistence"

import { AgentFailed } from "../../AgentFailed.ts"
import { codeOf } from "../../system/attempt.ts"
import { describeForeign, foreignFiles, ownerIn, warnOfRoot } from "../../system/ownership.ts"
import type { RuntimeConfig } from "../runtimeConfig.ts"

/**
 * This node's directory below `node.stateFolder`, created for this user only if it is missing. Fails with `AgentFailed`
 * if it cannot be created or written, so that the node fails before it joins an election.
 */
export const openStateFolder = Effect.fn("openStateFolder")(function* (config: RuntimeConfig) {
  const folder = yield* stateFolderOf(config)
  yield* attempt(`cannot create ${folder}`, () => makeFolder(folder, 0o700))
  yield* attempt(`cannot write to ${folder}`, () => access(folder, constants.R_OK | constants.W_OK | constants.X_OK))
  return folder
})

const stateFolderOf = Effect.fnUntraced(function* ({ cluster, node }: RuntimeConfig) {
  return resolve(node.stateFolder ?? (yield* defaultFolder), cluster, fileName(node.id))
})

/**
 * Warns at the start if the state belongs to another user. If the start then fails at such a file, the failure names
 * its owner, whatever its reader has advised for a damaged one.
 */
export const checkingOwner =
  (config: RuntimeConfig) =>
  <A, R>(agent: Layer.Layer<A, AgentFailed, R>): Layer.Layer<A, AgentFailed, R> =>
    Layer.unwrap(
      Effect.gen(function* () {
        const folder = yield* Effect.orElseSucceed(stateFolderOf(config), () => undefined)
        if (folder === undefined) return agent
        yield* warnOfRoot(folder)
        const foreign = yield* Effect.promise(() => foreignFiles(folder))
        if (foreign[0] === undefined) return agent
        const describe = (path: string) => Effect.promise(() => describeForeign(path, folder))
        yield* Effect.logWarning(yield* describe(foreign[0]), { event: "agent.other_owner" })
        const explain = Effect.fnUntraced(function* (failure: AgentFailed) {
          const path = foreign.find((one) => failure.message.includes(one))
          if (path === undefined) return yield* failure
          return yield* new AgentFailed({ key: "node.stateFolder", detail: yield* describe(path) })
        })
        return Layer.catchTag(agent, "AgentFailed", (failure) =>
          Layer.effectContext<A, AgentFailed, never>(explain(failure))
        )
      })
    )

/** The cluster's directory in the default place, if one of these nodes has kept something there. */
export const earlierState = (cluster: string, ids: ReadonlyArray<string>): Effect.Effect<string | undefined> =>
  Effect.match(defaultFolder, {
    onFailure: () => undefined,
    onSuccess: (root) =>
      ids.some((id) => existsSync(resolve(root, cluster, fileName(id)))) ? resolve(root, cluster) : undefined
  })

/**
 * The directory that systemd made for this service, the first where there are several; else where this user keeps the
 * state of programs.
 */
const defaultFolder = Effect.gen(function* () {
  const [ofService] = (yield* Config.withDefault(Config.String("STATE_DIRECTORY"), "")).split(":")
  return ofService === undefined || ofService === "" ? yield* UserDirectories.make().state("coterie") : ofService
}).pipe(Effect.mapError(({ message }) => stateFolderFailed(`is not set, and there is no default: ${message}`)))

/** A node id as a file name; it may hold slashes, or be two dots. */
const fileName = (id: string): string => encodeURIComponent(id).replace(/^\.+$/, (dots) => "%2E".repeat(dots.length))

const attempt = (failure: string, run: () => Promise<unknown>) =>
  Effect.tryPromise({ try: run, catch: (cause) => ({ cause }) }).pipe(
    Effect.catch(({ cause }) =>
      Effect.flatMap(ownerIn(cause), (owner) =>
        stateFolderFailed(`${failure}: ${describeFileError(cause)}${owner === undefined ? "" : `: ${owner}`}`)
      )
    )
  )

/** The reason of a failed file operation, without its path. */
export const describeFileError = (cause: unknown): string => {
  const code = codeOf(cause) || String(cause)
  return reasons[code] ?? code
}

const reasons: Readonly<Record<string, string>> = {
  EACCES: "permission denied",
  EDQUOT: "the disk quota is exceeded",
  EIO: "the disk reports an I/O error",
  EEXIST: "the path exists and is not a directory",
  ENOTDIR: "a part of the path is not a directory",
  EROFS: "the file system is read-only",
  ENOSPC: "the disk is full"
}

/** `detail` says what is wrong; what would be right is the same for all of it. */
const stateFolderFailed = (detail: string): AgentFailed =>
  new AgentFailed({
    key: "node.stateFolder",
    detail: `${detail}; choose a directory that this user can write to and that survives restarts`
  })
