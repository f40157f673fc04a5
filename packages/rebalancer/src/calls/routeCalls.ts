/** Connects the shards of one name to the other processes: it takes their calls, and finds the way to each owner. */
import { Membership, PeerCalls } from "@coterie/membership"
import { Effect } from "effect"

import type { ShardOwner } from "../ShardsService.ts"
import { notMine, refuse, type Send } from "./Attempt.ts"
import { usePort } from "./callPort.ts"
import { makeCallQueue } from "./callQueue.ts"
import { useMessageCalls } from "./messageCalls.ts"

/** The shards of one name in this process. */
export interface RoutedShards {
  readonly name: string
  /** Brings a call to its shard in this process. */
  readonly deliver: Send
  readonly ownerOfShard: (shard: number) => ShardOwner | undefined
  /** An owner that is silent for this long has lost its shards, in ms. */
  readonly leaseMillis: number
}

/** Takes calls until the scope closes. Returns the way to the owner that is known at the time of each attempt. */
export const routeCalls = Effect.fnUntraced(function* ({
  deliver,
  leaseMillis,
  name,
  ownerOfShard
}: RoutedShards) {
  const { self } = yield* Membership
  const { streams } = yield* PeerCalls
  const local = makeCallQueue(deliver)
  const byMessage = yield* useMessageCalls(name, deliver)
  const byStream = streams && (yield* usePort({ name, streams, deliver, silenceMillis: leaseMillis }))

  const send: Send = (attempt, onReply) => {
    const found = ownerOfShard(attempt.shard)
    if (found === undefined) return refuse(onReply, notMine)
    const { address, owner } = found
    if (owner === self) return local.send(attempt, onReply)
    return (byStream?.(owner, address ?? owner) ?? byMessage(owner))(attempt, onReply)
  }
  return send
})
