/** Asks a server about its ACL users. */
import { createHmac, randomBytes } from "node:crypto"

import { Effect } from "effect"

import type { ServerStatus } from "./ClusterSurvey.ts"
import { listOf, textOf } from "./core/replies.ts"
import { readAccess, readDefaultPassword } from "./core/userAccess.ts"

/** It never leaves the process, so nobody can try passwords against the digests in a recording. */
const key = randomBytes(32)

const digest = (text: string): string => createHmac("sha256", key).update(text).digest("hex").slice(0, 12)

/** `ifGranted` gives undefined for a command that the server refuses. `settings` is the answer of `CONFIG GET`. */
export const askUsers = <E>(
  ifGranted: (command: string) => Effect.Effect<unknown, E>,
  settings: unknown
): Effect.Effect<Pick<ServerStatus, "access" | "users">, E> =>
  Effect.zipWith(
    ifGranted("ACL USERS"),
    ifGranted("ACL LIST"),
    (names, rules) => ({
      ...(names !== undefined && { users: listOf(names).map(textOf) }),
      access: rules === undefined ? readDefaultPassword(settings, digest) : readAccess(rules, digest)
    }),
    { concurrent: true }
  )
