/** Takes each read and write to the owner of its key. */
import { Membership, PeerCall, Reachability } from "@coterie/membership"
import { shardOfKey } from "@coterie/rebalancer"
import { Context, Effect, Layer, Schedule, Schema, Stream } from "effect"

import { shards, Store } from "./Store.ts"

/** A request without a value is a read. */
const Entry = Schema.Struct({ key: Schema.String, value: Schema.optional(Schema.String) })
const Reply = Schema.Struct({ ...Entry.fields, owner: Schema.String })
const keyCall = PeerCall.make({ name: "kv.key", request: Entry, reply: Reply, error: Schema.String })

const retries = Schedule.upTo(Schedule.spaced("200 millis"), { duration: "30 seconds" })

const makeRouter = Effect.gen(function* () {
  const { changes, self } = yield* Membership
  const { calls } = yield* Reachability
  const store = yield* Store

  const handle = Effect.fn(function* ({ key, value }: typeof Entry.Type) {
    const shard = shardOfKey(key, shards.length)
    const isOwner = value === undefined ? store.ownerOf(shard) === self : store.write(self, shard, key, value)
    if (!isOwner) return yield* Effect.fail(`${self} does not own shard ${shard}`)
    return { key, value: value ?? store.read(key), owner: self }
  })
  yield* keyCall.serve(calls, handle)

  const hints = new Map<number, string>()
  const forget = (node: string) =>
    Effect.sync(() => {
      for (const [shard, owner] of hints) if (owner === node) hints.delete(shard)
    })
  const losses = Stream.filter(changes, ({ member }) => member.state !== "alive")
  yield* Stream.runForEach(losses, ({ member }) => forget(member.id)).pipe(Effect.forkScoped)

  const attempt = Effect.fn(function* (entry: typeof Entry.Type) {
    const shard = shardOfKey(entry.key, shards.length)
    const owner = hints.get(shard) ?? store.ownerOf(shard)
    hints.set(shard, owner)
    const reply = owner === self ? handle(entry) : keyCall.call(calls, owner, entry)
    return yield* Effect.onError(reply, () => forget(owner))
  })

  return {
    get: (key: string) => Effect.retry(attempt({ key }), retries),
    put: (key: string, value: string) => Effect.retry(attempt({ key, value }), retries)
  }
})

export class Router extends Context.Service<Router, Effect.Success<typeof makeRouter>>()("kv/Router") {
  static readonly layer = Layer.effect(Router, makeRouter)
}
