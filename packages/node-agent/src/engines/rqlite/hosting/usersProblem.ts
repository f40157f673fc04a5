/** Checks the file of rqlite's `-auth`. A replica that may not join only logs "unauthorized", and its group never grows. */
import { listed } from "@coterie/election/rules"
import { Option, Schema } from "effect"

const Users = Schema.fromJsonString(
  Schema.Array(
    Schema.Struct({
      username: Schema.String,
      perms: Schema.optional(Schema.NullOr(Schema.Array(Schema.String)))
    })
  )
)

/** A new replica joins as a learner, is removed, and joins again as a voter. */
const needed = ["join", "join-read-only", "remove"]

/** Why no replica could be added as this user. rqlite itself says what is wrong with a file that it cannot parse. */
export const usersProblem = (text: string, user: string | undefined, key: string): string | undefined => {
  const users = Option.getOrUndefined(Schema.decodeOption(Users)(text))
  if (users === undefined) return undefined
  const granted = new Set(
    users
      .flatMap(({ perms, username }) => (username === user || username === "*" ? (perms ?? []) : []))
      .map((one) => (one === "join-read-replica" ? "join-read-only" : one))
  )
  const missing = granted.has("all") ? [] : needed.filter((one) => !granted.has(one))
  if (missing.length === 0) return undefined
  const permissions = `the permission${missing.length === 1 ? "" : "s"} ${listed(missing)}`
  return user === undefined
    ? `the profile has -auth, so set ${key}.username and ${key}.password_file to a user with ${permissions}`
    : `no replica could join; give ${user} ${permissions} in the file of -auth`
}
