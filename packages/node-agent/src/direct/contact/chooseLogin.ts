/** Chooses the login. One that the command line did not give is sent only to a server that demands one. */
import { Effect, Redacted, Struct } from "effect"

import { type CliFailure, usageError } from "../../cli/exit.ts"
import type { Access } from "../../engines/EngineAddress.ts"
import { type EngineProblem, engineProblemOf, type EngineSession } from "../../engines/EngineSession.ts"
import { type Contact, inTime } from "./Contact.ts"
import type { Target } from "./core/target.ts"
import { openNode } from "./openNode.ts"
import type { Defaults, Sourced } from "./readDefaults.ts"
import { accessFor } from "./readLogin.ts"

interface ChosenLogin {
  readonly access: Access
  /** Of a default that is sent. */
  readonly source?: string | undefined
  /** Why a default is not sent. */
  readonly withheld?: ReadonlyArray<string> | undefined
}

/** The login of the flags, or else the default if the server demands one. */
export const chooseLogin = Effect.fnUntraced(function* (
  contact: Contact,
  target: Target,
  defaults: Defaults | undefined
): Effect.fn.Return<ChosenLogin, CliFailure> {
  const { access, isSecure, kind } = contact
  const given = Effect.map(accessFor(kind, access, target), (fit) => ({ access: fit }))
  const isToken = target.username !== undefined && "token" in kind.keys
  if (defaults?.login === undefined) return yield* given
  const { source, value } = defaults.login
  const withheld = (why: string) => [`not using the credentials from ${source}, because ${target.address} ${why}`]
  if (!isSecure && isForTls(defaults))
    return { ...(yield* given), withheld: hasLogin(access) ? [] : withheld("does not offer TLS") }
  // A system account always demands its login.
  const system = access.system === undefined && value.system !== undefined ? { system: value.system } : undefined
  const fromSystem = system && source
  if (hasLogin(access) || isToken) return { access: { ...(yield* given).access, ...system }, source: fromSystem }
  if (yield* demandsLogin(contact)) return { access: yield* completeLogin(contact, defaults.login), source }
  const isIdle = system === undefined || hasLogin(value)
  return {
    access: { ...Struct.omit(access, ["username"]), ...system },
    source: fromSystem,
    withheld: isIdle ? withheld("did not demand any") : []
  }
})

const isForTls = ({ addresses, kind, tls }: Defaults): boolean =>
  tls !== undefined ||
  addresses?.value.some((url) => kind.address.schemes[url.split("://")[0] ?? ""]?.isSecure === true) === true

/** Whether it holds a secret for the engine's ordinary account. */
const hasLogin = ({ credentials_file, password, token }: Access): boolean =>
  (password ?? token ?? credentials_file) !== undefined

/** Asks the node without a login. */
const demandsLogin = Effect.fnUntraced(function* (contact: Contact) {
  const { tls } = contact.access
  const session = yield* openNode({ ...contact, access: tls === undefined ? {} : { tls } }, contact.url)
  return yield* Effect.match(inTime(contact, firstQuestion(contact, session)), {
    onSuccess: () => false,
    onFailure: ({ kind }) => kind === "Unauthorized"
  })
}, Effect.scoped)

const firstQuestion = (
  { timeout }: Contact,
  { groups, inspect, nodes }: EngineSession
): Effect.Effect<unknown, EngineProblem> => {
  if (nodes !== undefined) return nodes
  if (groups === undefined) return inspect?.({ timeout }) ?? Effect.void
  return groups.list.pipe(
    Effect.flatMap(([group]) => (group === undefined ? Effect.void : groups.status(group))),
    Effect.mapError(engineProblemOf)
  )
}

/** The default login as this kind of engine takes it. `--username` wins over its user. Fails if half of it is missing. */
const completeLogin = (
  { access, kind, url }: Contact,
  { source, value }: Sourced<Access>
): Effect.Effect<Access, CliFailure> => {
  const { username, ...rest } = { ...value, ...access }
  // NATS takes a user without a password for a token.
  if (username !== undefined && access.username === undefined && !hasLogin(rest) && "token" in kind.keys)
    return Effect.succeed({ ...rest, token: Redacted.make(username) })
  const login = { ...rest, ...(username !== undefined && { username }) }
  return hasLogin(login) && (kind.check?.(kind.address.configFor(url, withoutFiles(login))) ?? []).length === 0
    ? Effect.succeed(login)
    : Effect.fail(
        usageError(
          `the credentials from ${source} are not one user with a password; give --username and --password-file`
        )
      )
}

/** A loaded configuration has both a secret and the name of its file, which its rules forbid in the file. */
const withoutFiles = ({ password_file: _password, token_file: _token, system: _system, ...login }: Access): Access =>
  login
