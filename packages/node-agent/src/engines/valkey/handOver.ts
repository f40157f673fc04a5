/** Hands a shard over with a plain `CLUSTER FAILOVER`, which loses no write. */
import type { EngineReading } from "@coterie/election"
import { Effect } from "effect"

import type { EngineProblem } from "../EngineSession.ts"
import { type HandOver, HandOverFailed } from "../HandOver.ts"
import type { ValkeyFailover } from "./driver/valkey.ts"

const kinds = { blocked: "notNow", denied: "refused", timedOut: "unknown", unknown: "unknown" } as const

/** A member's first alias is its node id. */
const serverOf = ({ members }: EngineReading, name = "") => {
  const member = members.find((one) => one.name === name)
  return { address: member?.address ?? name, id: member?.aliases?.[0] ?? "" }
}

/** The handover of a Valkey or Redis Cluster. */
export const handOverBy = (connect: Effect.Effect<ValkeyFailover["Service"], EngineProblem>): HandOver => {
  const failover = Effect.mapError(connect, ({ detail }) => new HandOverFailed({ kind: "notNow", detail }))
  return {
    // The primary needs the right too, to take the shard back.
    check: Effect.fnUntraced(function* ({ group, reading }) {
      const addresses = group.copies.map(({ member }) => serverOf(reading, member).address)
      const { blockers, unchecked } = yield* (yield* failover).checkRights(addresses)
      const detail = blockers.map(({ problem, remedy }) => `${problem}; ${remedy}`).join("; ")
      return blockers.length === 0 ? unchecked : yield* new HandOverFailed({ kind: "refused", detail })
    }),
    run: Effect.fnUntraced(function* ({ group, reading, to }) {
      yield* Effect.mapError(
        (yield* failover).promote(serverOf(reading, to), serverOf(reading, group.leader)),
        ({ detail, kind }) => new HandOverFailed({ kind: kinds[kind], detail })
      )
      return to
    })
  }
}
