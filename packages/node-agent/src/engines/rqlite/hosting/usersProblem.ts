/** Checks the file of rqlite's `-auth`. A replica that may not join only logs "unauthorized", and its group never grows. */
import { listed } from "@coterie/election/rules"
import { Option, Redacted, Schema } from "effect"

import type { Login } from "../../../config/sections/engineKeys.ts"

const Users = Schema.fromJsonString(
  Schema.Array(
    Schema.Struct({
      username: Schema.optional(Schema.String),
      password: Schema.optional(Schema.NullOr(Schema.String)),
      perms: Schema.optional(Schema.NullOr(Schema.Array(Schema.String)))
    })
  )
)

/** rqlite ignores the case of a key. */
const usersIn = (text: string) =>
  Option.getOrUndefined(Schema.decodeOption(Users)(text.replaceAll(/"\w+"\s*:/g, (key) => key.toLowerCase())))

/** The last entry of a name counts. */
const entryOf = (users: typeof Users.Type, name: string | undefined) =>
  users.findLast(({ username = "" }) => username === name)

const missingOf = (users: typeof Users.Type, user: string | undefined, wanted: ReadonlyArray<string>) => {
  const granted = new Set(
    [user, "*"]
      .flatMap((name) => entryOf(users, name)?.perms ?? [])
      .map((one) => (one === "join-read-replica" ? "join-read-only" : one))
  )
  return granted.has("all") ? [] : wanted.filter((one) => !granted.has(one))
}

/** A new replica joins as a learner, is removed, and joins again as a voter. */
const needed = ["join", "join-read-only", "remove"]

/** Why no replica could be added as this user. rqlite itself says what is wrong with a file that it cannot parse. */
export const usersProblem = (text: string, user: string | undefined, key: string): string | undefined => {
  const users = usersIn(text)
  if (users === undefined) return undefined
  const missing = missingOf(users, user, needed)
  if (missing.length === 0) return undefined
  const permissions = `the permission${missing.length === 1 ? "" : "s"} ${listed(missing)}`
  return user === undefined
    ? `the profile has -auth, so set ${key}.username and ${key}.password_file to a user with ${permissions}`
    : `no replica could join; give ${user} ${permissions} in the file of -auth`
}

/** Why an agent could not read a replica that has these users. Only this agent's password is known. */
export const lockoutProblem = (
  text: string,
  { password, username }: Login,
  usernames: ReadonlyArray<string | undefined>
): string | undefined => {
  const users = usersIn(text)
  if (users === undefined) return "it is not a JSON list of users, in UTF-8 without a byte order mark"
  const own = entryOf(users, username)
  if (own !== undefined && password !== undefined && own.password !== Redacted.value(password))
    return `its user ${username} has another password than the agent is using; keep that password, and add a second user with the new one`
  for (const name of [username, ...usernames]) {
    const missing = missingOf(users, name, ["status", "ready"])
    if (missing.length === 0) continue
    if (name === undefined) return "an agent has no backend.username; set it, and run coterie reload there"
    return entryOf(users, name) === undefined
      ? `it lacks the user ${name}; keep that user until every agent has switched to another one`
      : `add ${listed(missing)} to the permissions of ${name}`
  }
  return undefined
}
