/** Gives the agents a user in a new group, so that they can still change its members after its tenant has enabled authentication. */
import { Effect, Redacted, Struct } from "effect"

import { userOf } from "../../../runtime/engines/credentials.ts"
import { type Access, askReplica } from "../../askReplica.ts"

/** A backup that has this user, or has authentication enabled, keeps its own accounts. */
const hasOwnAccounts = /already exists|user name is empty|permission denied|CommonName/

/** Returns warnings. etcd grants `root` even if no such role exists, so the tenant's own `role add root` still succeeds. */
export const addAccount = Effect.fnUntraced(
  function* (access: Access, url: string) {
    const user = yield* Effect.mapError(userOf(access.engine, access.key), ({ message }) => message)
    if (user === undefined) return yield* Effect.fail(`${access.key} has no user`)
    const { password, username } = user
    // etcd has no basic authentication, and could take the header for a token.
    const engine = Struct.omit(access.engine, ["password", "password_file", "username"])
    const requests = {
      add: { name: username, password: Redacted.value(password) },
      grant: { user: username, role: "root" }
    }
    for (const [verb, body] of Object.entries(requests)) {
      const response = yield* askReplica({ ...access, engine }, `${url}/v3/auth/user/${verb}`, body)
      if (response?.status === 200) continue
      if (hasOwnAccounts.test(response?.body ?? "")) break
      return yield* Effect.fail(`etcd's JSON gateway responded with ${response?.status ?? "a refusal"}`)
    }
    return []
  },
  Effect.timeoutOrElse({ duration: "30 seconds", orElse: () => Effect.fail("etcd did not respond") }),
  Effect.tapError((detail) => Effect.logWarning("a new group did not get the agents' user", { detail })),
  Effect.catch((why) => Effect.succeed([`the group did not get the agents' user: ${why}`]))
)
