/**
 * Carries the warning that a replica's log is about to fill its disk. Only the leader's host can slow the writes down,
 * and a host does not know which node that is, so it tells all. That is rare enough.
 */
import { Membership, monotonicMillis, type NodeId, PeerCall, PeerCalls } from "@coterie/membership"
import { Effect, FiberMap, Schema } from "effect"

const warningCall = PeerCall.make({
  name: "host.log_fills_disk",
  request: Schema.Struct({ group: Schema.String })
})

const repeatAfter = "1 second"

const validMillis = 10_000

/** Hears the other hosts until the scope closes. */
export const logWarnings = Effect.gen(function* () {
  const calls = yield* PeerCalls
  const { members, self } = yield* Membership
  const heard = new Map<string, { readonly from: NodeId; readonly untilMillis: number }>()
  const sending = yield* FiberMap.make<string>()
  yield* warningCall.serve(calls, ({ group }, from) =>
    Effect.map(monotonicMillis, (nowMillis) => {
      for (const [name, { untilMillis }] of heard) if (untilMillis <= nowMillis) heard.delete(name)
      heard.set(group, { from, untilMillis: nowMillis + validMillis })
    })
  )
  const send = Effect.fnUntraced(function* (group: string) {
    const others = (yield* members).filter(({ id, state }) => id !== self && state === "alive")
    const tell = Effect.forEach(others, ({ id }) => Effect.ignore(warningCall.call(calls, id, { group })), {
      concurrency: 16
    })
    yield* Effect.all([tell, Effect.sleep(repeatAfter)], { concurrency: 2 })
  })
  return Effect.fnUntraced(function* (group: string) {
    const { from, untilMillis = 0 } = heard.get(group) ?? {}
    return {
      warnOthers: Effect.asVoid(FiberMap.run(sending, group, send(group), { onlyIfMissing: true })),
      warnedBy: (yield* monotonicMillis) < untilMillis ? from : undefined
    }
  })
})
