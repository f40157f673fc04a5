/** Looks for the connections of Coterie's agents. */
import { checkOptions } from "@coterie/membership/options"
import { Duration, Effect, Schema } from "effect"

import { clientName } from "./connections.ts"
import { makeNatsClient } from "./NatsClient.ts"
import { NatsOptions } from "./NatsOptions.ts"
import { decoderOf } from "./reports.ts"

const Connection = Schema.Struct({ name: Schema.optional(Schema.String), start: Schema.String })
const decodeConnections = decoderOf(
  Schema.Struct({ data: Schema.Struct({ now: Schema.String, connections: Schema.Array(Connection) }) })
)

/** Nothing tells how many servers will respond. */
const wait = Duration.millis(300)

/**
 * Whether a server lists a connection of Coterie in this account that is older than `ownAge`, the age of the caller's own connections. That
 * needs `$SYS.REQ.ACCOUNT.PING.CONNZ`; without it, the result is false.
 */
export const natsShowsAgents = Effect.fnUntraced(
  function* (options: (typeof NatsOptions)["~type.make.in"], ownAge: Duration.Duration) {
    const client = yield* makeNatsClient(yield* checkOptions("engine/nats", NatsOptions, options), {})
    const listsAgent = (reply = "") => {
      const { connections = [], now = "" } = decodeConnections(reply)?.data ?? {}
      const ownStartMillis = Date.parse(now) - Duration.toMillis(ownAge)
      return connections.some(({ name, start }) => name === clientName && Date.parse(start) < ownStartMillis)
    }
    const replies = yield* client.survey({ _tag: "Connections" }, wait, (found) => listsAgent(found.at(-1)))
    return listsAgent(replies.at(-1))
  },
  Effect.scoped,
  Effect.orElseSucceed(() => false)
)
