/** Entities that keep a log, a client that records its calls, and the checker of those histories. */
// @effect-diagnostics effectFnImplicitAny:off
import { Clock, Effect, Random, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

import { EntityState, ShardKind, ShardLease } from "../../src/index.ts"

/** An entity: its shard's token, and the number of its build in its process. */
const Author = Schema.Struct({ token: Schema.Int, build: Schema.Int })
const Entry = Schema.Struct({ id: Schema.String, by: Schema.optional(Author) })
const Log = Schema.Struct({ entries: Schema.Array(Entry), at: Schema.optional(Schema.Finite) })
const Seen = Schema.Struct({ ids: Schema.Array(Schema.String), by: Author })

const Logs = ShardKind.make({
  name: "logs",
  shards: 6,
  rpcs: RpcGroup.make(
    Rpc.make("Read", { success: Seen }),
    Rpc.make("Append", { payload: { id: Schema.String, ringIn: Schema.optional(Schema.Int) }, success: Seen })
  )
})

export const keys = Array.from({ length: 40 }, (_, index) => `k${index}`)

let builds = 0

/** `around` may put an update into a transaction. */
export const logsLayer = (around = (update) => update) => {
  const entity = Effect.fnUntraced(function* () {
    const by = { token: (yield* ShardLease).token, build: ++builds }
    const state = yield* EntityState.open(Log, { entries: [] })
    const seen = ({ entries }) => ({ ids: entries.map(({ id }) => id), by })
    const append = (id, at) =>
      around(state.updateAndGet((log) => ({ entries: [...log.entries, { id, by }], at: at(log.at) })))
    return Logs.of({
      Read: () => Effect.map(state.get, seen),
      Append: ({ id, ringIn }) =>
        Effect.flatMap(Clock.currentTimeMillis, (now) =>
          Effect.map(
            append(id, (at) => at ?? (ringIn === undefined ? undefined : now + ringIn)),
            seen
          )
        ),
      alarmAt: () => state.current.at,
      alarm: () => append(`alarm ${state.current.at}`, () => undefined)
    })
  })
  return Logs.layer({ run: () => Logs.entities(entity, { concurrent: ["Read", "Append"], idle: "5 seconds" }) })
}

export const pick = (items) => Effect.map(Random.nextIntBetween(0, items.length - 1), (index) => items[index])

/** Makes one call, and returns its record. `now` orders the calls of all clients. */
export const drawCall = Effect.fnUntraced(function* (id: string, now: () => number) {
  const key = yield* pick(keys)
  const client = Logs.client(key, { timeout: "15 seconds" })
  const isAppend = (yield* Random.next) < 0.35
  const ringIn = yield* pick([undefined, undefined, 20, 3000])
  const call = { key, id: isAppend ? id : undefined, start: now() }
  return yield* Effect.match(isAppend ? client.Append({ id, ringIn }) : client.Read(), {
    onSuccess: (seen) => ({ ...call, end: now(), seen }),
    onFailure: ({ outcome }) => ({ ...call, outcome })
  })
})

const isLater = (one, other): boolean =>
  one.token > other.token || (one.token === other.token && one.build > other.build)

/**
 * A log only grows, so its final entries are the one order in which the appends can have happened. The history is
 * linearizable if every response is a prefix of them, and no call takes effect before one that had ended at its start.
 */
const checkKey = function* (calls, { at, entries }: typeof Log.Type = { entries: [] }) {
  const positions = new Map(entries.map(({ id }, index) => [id, index]))
  if (positions.size < entries.length) yield "an update was applied twice"
  if (typeof at === "number") yield "an alarm has not rung"
  const returned = calls.filter(({ seen }) => seen !== undefined)
  for (const { id, outcome, seen, start } of calls) {
    if (outcome === "notRun" && positions.has(id)) yield "a call that did not run was stored"
    if (seen?.ids.some((one, index) => entries[index]?.id !== one)) yield "a returned update was lost"
    if (seen !== undefined && id !== undefined && seen.ids.at(-1) !== id) yield "an append returned another state"
    const before = id === undefined ? seen?.ids.length : positions.get(id)
    if (returned.some((other) => other.end < start && other.seen.ids.length > before)) yield "a call went back in time"
    for (const { by } of seen === undefined ? [] : entries.slice(seen.ids.length))
      if (by !== undefined && isLater(seen.by, by))
        yield `a late write of ${by.token < seen.by.token ? "a former owner" : "an earlier entity"} was stored`
  }
}

/** The promises that are broken. `logs` has each key's stored state, once all calls and alarms are over. */
export const brokenPromises = (calls, logs: ReadonlyMap<string, typeof Log.Type>): ReadonlyArray<string> => [
  ...new Set(
    [...Map.groupBy(calls, ({ key }) => key)].flatMap(([key, own]) => Array.from(checkKey(own, logs.get(key))))
  )
]
