/** What operators have decided, as the agents' leader has stored it. */
import { nodeOfReplica } from "@coterie/rebalancer/replicas"
import { Effect, Schema } from "effect"

import { Overrides } from "../../drain/Overrides.ts"
import { Turns } from "../../drain/Turns.ts"

export interface Orders {
  /** Without the nodes that only a restart has drained. */
  readonly drained: ReadonlySet<string>
  readonly inTurn: ReadonlySet<string>
  /** The nodes of a `decommission --dead`. */
  readonly writtenOff: ReadonlySet<string>
  readonly isPaused: boolean
}

/** The part of the stored operations that counts here. The feature `decommission` writes them. */
const isOperations = Schema.is(
  Schema.Array(
    Schema.Struct({
      node: Schema.String,
      state: Schema.String,
      consent: Schema.Struct({ isDead: Schema.optional(Schema.NullOr(Schema.Boolean)) })
    })
  )
)

/** The drains that a restart has ordered. They may begin before `Turns` shows the turn. */
const isRestart = Schema.is(
  Schema.Struct({
    drained: Schema.optional(Schema.NullOr(Schema.String)),
    alsoDrained: Schema.optional(Schema.NullOr(Schema.Array(Schema.String)))
  })
)

/** Fails until the leader has read them. A local copy will not do: after a restart it is empty. */
export const readOrders = Effect.gen(function* () {
  const { current, decisions } = yield* Overrides
  const { drained, paused } = yield* decisions?.read ?? current
  const intent = (name: string) => decisions?.changeIntent?.(name, (same) => same) ?? Effect.succeed(null)
  const [stored, restart] = [yield* intent("decommission"), yield* intent("restart")]
  const forRestart = isRestart(restart) ? [restart.drained ?? [], restart.alsoDrained ?? []].flat() : []
  const names = [...(yield* (yield* Turns).nodes), ...forRestart]
  const inTurn = new Set(names.map((name) => nodeOfReplica(name, new Set()) ?? name))
  const writtenOff = (isOperations(stored) ? stored : [])
    .filter(({ consent, state }) => state === "running" && consent.isDead === true)
    .map(({ node }) => node)
  return {
    drained: new Set([...drained.filter((node) => !inTurn.has(node)), ...writtenOff]),
    inTurn,
    writtenOff: new Set(writtenOff),
    isPaused: paused !== null
  } satisfies Orders
})
