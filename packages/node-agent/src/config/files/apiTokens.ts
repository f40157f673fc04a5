/** Tokens of the API: secrets that a caller sends, and the file that holds only their hashes. */
import { createHash, randomBytes } from "node:crypto"

import { Result } from "effect"

import { type Role, roles } from "../../core/roles.ts"
import { lineBreak } from "./decodeText.ts"

/** Whose token it is, and what it permits. */
export interface TokenHolder {
  readonly name: string
  readonly role: Role
}

/** Holders by the hash of their token. */
export type ApiTokens = ReadonlyMap<string, TokenHolder>

/** Names that the file can hold. */
export const holderName = /^[\w.@-]{1,64}$/

export const newToken = (): string => `cot_${randomBytes(32).toString("base64url")}`

/**
 * The hash that the file stores for a token. A token has 256 random bits and cannot be guessed, so a plain hash is
 * enough.
 */
export const hashToken = (token: string): string => createHash("sha256").update(token).digest("hex")

export const tokenLine = (token: string, { name, role }: TokenHolder): string => `${name} ${role} ${hashToken(token)}`

/** Reads the file: a token on each line, comments after `#`. Fails with what is wrong, in a clause. */
export const parseTokens = (text: string): Result.Result<ApiTokens, string> => {
  const tokens = new Map<string, TokenHolder>()
  for (const [index, line] of text.split(lineBreak).entries()) {
    const words = line.replace(/#.*/, "").trim().split(/\s+/)
    if (words[0] === "") continue
    const [name = "", given, hash = "", ...more] = words
    const role = roles.find((role) => role === given)
    if (!holderName.test(name) || role === undefined || !/^[0-9a-f]{64}$/.test(hash) || more.length > 0)
      return Result.fail(`line ${index + 1} is not a token entry; coterie token create prints such lines`)
    if ([...tokens.values()].some((holder) => holder.name === name))
      return Result.fail(`line ${index + 1} repeats the name ${name}; each token needs its own name`)
    tokens.set(hash, { name, role })
  }
  return Result.succeed(tokens)
}
