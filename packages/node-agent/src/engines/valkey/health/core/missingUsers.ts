/** ACL users are not replicated, so a server that lacks one refuses its clients, at the latest after a fail-over. */
import { fewOf } from "../../../../core/listed.ts"
import type { ClusterView, ValkeyFinding } from "./clusterView.ts"

/** The servers that lack a user that most primaries have. A user of single servers may be meant for them alone. */
export const missingUsers = ({ answering, shards }: ClusterView): ReadonlyArray<ValkeyFinding> => {
  const lists = shards.flatMap(({ primary }) => (primary.answer?.users ? [primary.answer.users] : []))
  const common = [...Map.groupBy(lists.flat(), (user) => user)].flatMap(([user, same]) =>
    2 * same.length > lists.length ? [user] : []
  )
  const lacking = answering.flatMap(({ answer, name }) => {
    const own = new Set(answer.users ?? common)
    const users = common.filter((user) => !own.has(user))
    return users.length === 0
      ? []
      : [{ name, users: `${users.length === 1 ? "user" : "users"} ${fewOf(users.toSorted())}` }]
  })
  return [...Map.groupBy(lacking, ({ users }) => users)].map(([users, servers]) => {
    const members = servers.map(({ name }) => name)
    return {
      code: "valkey.missingUser",
      level: "problem",
      impairs: "copy",
      members,
      summary: `the ${users} of most primaries cannot log in at ${fewOf(members)}, because users are not replicated`,
      remedy:
        "copy the rules from ACL LIST on a primary with ACL SETUSER, and keep them with ACL SAVE or CONFIG REWRITE"
    }
  })
}
