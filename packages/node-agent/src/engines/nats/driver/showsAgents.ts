/** Looks for the connections of Coterie's agents. */
import { checkOptions } from "@coterie/membership/internal/options"
import { DateTime, Duration, Effect, Schema } from "effect"

import { clientName } from "./connections.ts"
import { makeNatsClient } from "./NatsClient.ts"
import { NatsOptions } from "./NatsOptions.ts"
import { decoderOf } from "./reports.ts"

const Time = Schema.DateTimeUtcFromString
const Connection = Schema.Struct({ name: Schema.optional(Schema.String), start: Time })
const decodeConnections = decoderOf(
  Schema.Struct({ data: Schema.Struct({ now: Time, connections: Schema.Array(Connection) }) })
)

/** Nothing tells how many servers will respond. */
const wait = Duration.millis(300)

/**
 * Whether a server lists a connection of Coterie in this account that is older than `ownAge`, the age of the caller's
 * own connections. That needs `$SYS.REQ.ACCOUNT.PING.CONNZ`; without it, the result is false.
 */
export const natsShowsAgents = Effect.fnUntraced(
  function* (options: (typeof NatsOptions)["~type.make.in"], ownAge: Duration.Duration) {
    const client = yield* makeNatsClient(yield* checkOptions("engine/nats", NatsOptions, options), {})
    const listsAgent = (reply = "") => {
      const listed = decodeConnections(reply)?.data
      if (listed === undefined) return false
      const ownStart = DateTime.subtractDuration(listed.now, ownAge)
      return listed.connections.some(({ name, start }) => name === clientName && DateTime.isLessThan(start, ownStart))
    }
    const replies = yield* client.survey({ _tag: "Connections" }, wait, (found) => listsAgent(found.at(-1)))
    return listsAgent(replies.at(-1))
  },
  Effect.scoped,
  Effect.orElseSucceed(() => false)
)
