/** The login and TLS of the command line, as the keys of `backend` hold them. */
import { resolve } from "node:path"

import { Effect, Option, Redacted } from "effect"

import { type CliFailure, usageError } from "../../cli/exit.ts"
import { readArmoured } from "../../config/files/readArmoured.ts"
import { readSecret } from "../../config/files/readSecret.ts"
import type { Login } from "../../config/sections/engineKeys.ts"
import type { Access } from "../../engines/EngineAddress.ts"
import { type FindableKind, type Target, urlOf } from "./core/target.ts"
import type { LoginFlags } from "./flags.ts"

/** The absolute path, once the file is known to hold PEM. */
const pemFile = Effect.fnUntraced(function* (flag: string, file: Option.Option<string>) {
  if (Option.isNone(file)) return undefined
  yield* Effect.mapError(readArmoured(file.value), (detail) => usageError(`--${flag}: ${file.value} ${detail}`))
  return resolve(file.value)
})

const readOne = Effect.fnUntraced(function* (
  prefix: string,
  flags: Pick<LoginFlags, "credentialsFile" | "passwordFile" | "username">,
  inUrl?: Target
) {
  const username = Option.getOrElse(flags.username, () => inUrl?.username)
  const file = Option.getOrUndefined(flags.passwordFile)
  const password =
    file === undefined
      ? inUrl?.password
      : yield* Effect.mapError(readSecret(file), (detail) => usageError(`--${prefix}password-file: ${file} ${detail}`))
  const credentials = yield* pemFile(`${prefix}credentials-file`, flags.credentialsFile)
  if (credentials !== undefined && (username ?? password) !== undefined)
    return yield* usageError(`--${prefix}credentials-file cannot be combined with a user or a password`)
  const login: Login = {
    ...(username !== undefined && { username }),
    ...(password !== undefined && { password: Redacted.make(password) }),
    ...(file !== undefined && { password_file: resolve(file) }),
    ...(credentials !== undefined && { credentials_file: credentials })
  }
  return login
})

/** Reads the files that the flags name. A flag wins over the URL. */
export const readAccess = Effect.fnUntraced(function* (target: Target, flags: LoginFlags) {
  const system = yield* readOne("system-", {
    username: flags.systemUsername,
    passwordFile: flags.systemPasswordFile,
    credentialsFile: flags.systemCredentialsFile
  })
  if ((system.username === undefined) !== (system.password === undefined))
    return yield* usageError(
      "--system-username and --system-password-file go together; a Sentinel with requirepass has the user default"
    )
  const ca = yield* pemFile("tls-ca", flags.tlsCa)
  const cert = yield* pemFile("tls-cert", flags.tlsCert)
  const key = yield* pemFile("tls-key", flags.tlsKey)
  if ((cert === undefined) !== (key === undefined)) return yield* usageError("--tls-cert and --tls-key go together")
  const files = {
    ...(ca !== undefined && { ca }),
    ...(cert !== undefined && key !== undefined && { cert, key })
  }
  const access: Access = {
    ...(yield* readOne("", flags, target)),
    ...(Object.keys(system).length > 0 && { system }),
    ...(Object.keys(files).length > 0 && { tls: { ...files, verify: true } })
  }
  return access
})

/** The login as this kind of engine takes it, by the keys that it has. Fails if half of it is missing. */
export const accessFor = (kind: FindableKind, access: Access, target: Target): Effect.Effect<Access, CliFailure> => {
  const { password, password_file, username, ...rest } = access
  const unfit = flagsByKey.find(([key]) => key in access && !(key in kind.keys))
  if (unfit !== undefined)
    return Effect.fail(usageError(`${target.address} is ${kind.title}, which takes no ${unfit[1]}`))
  if ((username === undefined) === (password === undefined)) return Effect.succeed(access)
  const takesToken = "token" in kind.keys
  if (takesToken && password !== undefined)
    return Effect.succeed({
      ...rest,
      token: password,
      ...(password_file !== undefined && { token_file: password_file })
    })
  // `nats://TOKEN@host` is how NATS writes a token.
  if (takesToken && username !== undefined && username === target.username)
    return Effect.succeed({ ...rest, token: Redacted.make(username) })
  if (password === undefined) return Effect.fail(usageError("the user needs a password; give it with --password-file"))
  return needsUser(kind, password)
    ? Effect.fail(usageError("the password needs a user; give it with --username"))
    : Effect.succeed(access)
}

const flagsByKey = [
  ["username", "user"],
  ["password", "password"],
  ["credentials_file", "--credentials-file"],
  ["system", "--system-... flags"],
  ["tls", "--tls-... flags"]
] as const

/** The engine's own rules say whether a password may come alone. */
const needsUser = (kind: FindableKind, password: Redacted.Redacted): boolean =>
  (kind.check?.(kind.address.configFor(urlOf(kind, false, "host:1"), { password })) ?? []).length > 0
