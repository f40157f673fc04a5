/** The agents' account in the groups of a new platform. */
import { randomBytes } from "node:crypto"
import { basename, isAbsolute } from "node:path"

import { Effect } from "effect"

import type { EngineAddress } from "../../runtime/engines/EngineAddress.ts"
import { usage } from "./checkInput.ts"

export const accountName = "coterie"
export const passwordFile = "coterie.password"

export interface PlatformAccount {
  /** The host adds it to each group. */
  readonly isInGroups: boolean
  readonly flags: ReadonlyArray<string>
  /** The secrets that every machine needs, by the name of the file. */
  readonly files: Readonly<Record<string, string>>
}

/** A file of users shuts anonymous clients out, so it is written only on request. */
export const platformAccount = Effect.fnUntraced(function* (
  account: EngineAddress["account"],
  authFile: string | undefined
) {
  const password = randomBytes(24).toString("hex")
  const files = { [passwordFile]: `${password}\n` }
  if (authFile === undefined) return account === "inGroup" ? { isInGroups: true, flags: [], files } : undefined
  if (typeof account !== "object") return yield* usage("this engine has no file of users; leave --auth-file out")
  if (!isAbsolute(authFile))
    return yield* usage(`expected the absolute path that the file has on the machines, got ${authFile}`)
  return {
    isInGroups: false,
    flags: [`${account.flag}=${authFile}`],
    files: { ...files, [basename(authFile)]: account.usersFile(accountName, password) }
  }
})
