/** Connects the shards of one name to the other processes: it takes their calls, and finds the way to each of them. */
import { Membership, type NodeId, PeerCalls } from "@coterie/membership"
import { Effect } from "effect"

import type { Recall, Send } from "./Attempt.ts"
import { usePort } from "./callPort.ts"
import { makeCallQueue } from "./callQueue.ts"
import { useMessageCalls } from "./messageCalls.ts"

/** The shards of one name in this process. */
export interface RoutedShards {
  readonly name: string
  /** Brings a call to its shard in this process. */
  readonly deliver: Send
  readonly addressOf: (node: NodeId) => string | undefined
  /** An owner that is unreachable for this long has lost its shards, in ms. */
  readonly leaseMillis: number
}

/** Takes calls until the scope closes. `sendTo` returns the way to a process, this one included. */
export const routeCalls = Effect.fnUntraced(function* ({ deliver, leaseMillis, name, addressOf }: RoutedShards) {
  const { self } = yield* Membership
  const { streams } = yield* PeerCalls
  const local = makeCallQueue(deliver)
  const byMessage = yield* useMessageCalls(name, deliver)
  const byStream = streams && (yield* usePort({ name, streams, deliver, idleTimeoutMillis: leaseMillis }))

  const sendTo = (node: NodeId): Send =>
    node === self ? local.send : (byStream?.connect(node, addressOf(node) ?? node) ?? byMessage.sendTo(node))
  // The shards of all names share the connections.
  const recall: Recall = (isStale) => {
    for (const way of [byStream, byMessage])
      way?.recall((attempt, owner) => attempt.name === name && isStale(attempt, owner))
  }
  return { sendTo, recall }
})
