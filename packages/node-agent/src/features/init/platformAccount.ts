/** The agents' account in the groups of a new platform. */
import { randomBytes } from "node:crypto"
import { basename, isAbsolute } from "node:path"

import { Effect } from "effect"

import type { CliFailure } from "../../cli/exit.ts"
import type { EngineAddress } from "../../engines/EngineAddress.ts"
import { usage } from "./checkInput.ts"

export const accountName = "coterie"
export const passwordFile = "coterie.password"

export interface PlatformAccount {
  /** The host adds it to each group. */
  readonly isInGroups: boolean
  readonly flags: ReadonlyArray<string>
  /** The secrets that every machine needs, by the name of the file. */
  readonly files: Readonly<Record<string, string>>
  /** A user in the file of users, for the operator's own clients. */
  readonly client?: { readonly username: string; readonly password: string }
}

/** Certificates already keep strangers out, so a file of users is written only on request. */
export const platformAccount = Effect.fnUntraced(function* (
  account: EngineAddress["account"],
  authFile: string | undefined
): Effect.fn.Return<PlatformAccount | undefined, CliFailure> {
  const password = randomBytes(24).toString("hex")
  const files = { [passwordFile]: `${password}\n` }
  if (authFile === undefined) return account === "inGroup" ? { isInGroups: true, flags: [], files } : undefined
  if (typeof account !== "object") return yield* usage("this engine has no file of users; leave --auth-file out")
  if (!isAbsolute(authFile))
    return yield* usage(`expected the absolute path that the file has on the machines, got ${authFile}`)
  const client = { username: "client", password: randomBytes(24).toString("hex") }
  return {
    isInGroups: false,
    client,
    flags: [`${account.flag}=${authFile}`],
    files: { ...files, [basename(authFile)]: account.usersFile(accountName, password, client) }
  }
})
