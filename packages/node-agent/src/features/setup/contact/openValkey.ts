/** Connects to a Valkey or Redis Cluster with the agent's own engine, set up to change nothing. */
import { layerValkey, ValkeyCluster, ValkeyServers } from "@coterie/rebalancer/engine/valkey"
import { Context, Effect, Layer } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { valkeyConnection } from "../../slots/balance/valkeyOptions.ts"
import { type Contact, loginRefused } from "./Contact.ts"

/** Time between the two readings from which loads are computed. */
export const windowSeconds = 2

/** Fails with one sentence if the server is no part of a cluster, or refuses the login. */
export const openValkey = Effect.fnUntraced(function* (contact: Contact) {
  const { access, patience, url } = contact
  const parts = yield* valkeyConnection({
    path: ["backend"],
    engine: { ...access, kind: "valkey", url }
  }).pipe(
    Effect.flatMap((connection) =>
      Layer.build(
        layerValkey({
          ...connection,
          acceptKeysOnly: true,
          timeout: patience,
          window: `${windowSeconds} seconds`
        })
      )
    ),
    Effect.mapError(({ message }) => new CliFailure({ code: exitCode.internal, detail: message }))
  )
  const cluster = Context.get(parts, ValkeyCluster)
  const shards = yield* Effect.mapError(cluster.shards, ({ detail }) => explain(contact, detail))
  return { parts, cluster, servers: Context.get(parts, ValkeyServers), shards }
})

const refused = (sentence: string) => new CliFailure({ code: exitCode.refused, detail: sentence })

const explain = (contact: Contact, detail: string): CliFailure => {
  if (/NOAUTH|WRONGPASS/.test(detail)) return loginRefused(contact)
  if (/cluster support disabled|unknown command/i.test(detail))
    return refused(
      `${contact.address} is a standalone Valkey or Redis server, so it has no slots to balance; Coterie needs a server of a cluster`
    )
  if (/unknown subcommand/i.test(detail))
    return refused(
      `${contact.address} is older than Redis 7, which is the first version that Coterie can read`
    )
  return detail.includes(" refuses ")
    ? refused(detail)
    : new CliFailure({ code: exitCode.unreachable, detail })
}
