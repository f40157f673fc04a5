/** A login that the command line did not give is sent only to a server that demands one. */
import { Effect, Redacted } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import type { Access } from "../../../runtime/engines/EngineAddress.ts"
import {
  type EngineProblem,
  engineProblemOf,
  type EngineSession
} from "../../../runtime/engines/EngineSession.ts"
import { type Contact, inTime } from "./Contact.ts"
import { openNode } from "./openNode.ts"
import type { Sourced } from "./readDefaults.ts"

/** Whether it holds a secret for the engine's ordinary account. */
export const hasLogin = ({ credentials_file, password, token }: Access): boolean =>
  (password ?? token ?? credentials_file) !== undefined

/** Asks the node without a login. */
export const demandsLogin = Effect.fnUntraced(function* (contact: Contact) {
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
export const completeLogin = (
  { access, kind, url }: Contact,
  { source, value }: Sourced<Access>
): Effect.Effect<Access, CliFailure> => {
  const { username, ...rest } = { ...value, ...access }
  // NATS takes a user without a password for a token.
  if (username !== undefined && access.username === undefined && !hasLogin(rest) && "token" in kind.keys)
    return Effect.succeed({ ...rest, token: Redacted.make(username) })
  const login = { ...rest, ...(username !== undefined && { username }) }
  return hasLogin(login) &&
    (kind.check?.(kind.address.configFor(url, withoutFiles(login))) ?? []).length === 0
    ? Effect.succeed(login)
    : Effect.fail(
        new CliFailure({
          code: exitCode.usage,
          detail: `the login from ${source} is not one user with a password; give --username and --password-file`
        })
      )
}

/** A loaded configuration has both a secret and the name of its file, which its rules forbid in the file. */
const withoutFiles = ({ password_file: _, token_file: __, system: ___, ...login }: Access): Access => login
