/** Looks for the connections of Coterie's agents. */
import { Effect } from "effect"

import { listsAgent } from "./core/clientList.ts"
import { textOf } from "./core/replies.ts"
import type { Send } from "./ValkeyClient.ts"

/** An agent connects to every server, so a few are enough. */
const serversMax = 3

/** Whether one of these servers lists an agent among its clients. That needs `+client|list`. */
export const showsAgents = (send: Send, addresses: ReadonlyArray<string>): Effect.Effect<boolean> =>
  Effect.forEach(
    addresses.slice(0, serversMax),
    (address) =>
      Effect.match(send(address, "CLIENT LIST", "TYPE", "normal"), {
        onSuccess: (list) => listsAgent(textOf(list)),
        onFailure: () => false
      }),
    { concurrency: serversMax }
  ).pipe(Effect.map((found) => found.includes(true)))
