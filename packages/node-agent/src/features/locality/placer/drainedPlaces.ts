/** Where operators drained: no agent gives leadership to an engine node there, even if nobody lives beside it who could say so. */
import { type HeardReport, HeartbeatRowExchange, RowExchange } from "@coterie/locality"
import { Membership } from "@coterie/membership"
import { Effect, Layer } from "effect"

import { Overrides } from "../../drain/Overrides.ts"
import { nodesOfReplica } from "../../groups/core/planNodes.ts"
import { Groups } from "../../groups/Groups.ts"

/** The exchange of rows, in which drained nodes say that they drain. */
export const drainedPlaces = Effect.gen(function* () {
  const overrides = yield* Overrides
  const membership = yield* Membership
  const { observer } = yield* Groups
  let last: ReadonlyArray<HeardReport> = []
  /** One report for each drained node; the same one as long as it says the same, as another one would be news. */
  const reports = Effect.gen(function* () {
    const { drained } = yield* overrides.current
    if (drained.length === 0) return []
    const nodesOf = nodesOfReplica(yield* membership.members)
    const replicas = (yield* observer.situation).groups.flatMap((group) => group.replicas)
    last = drained.map((agent) => {
      const here = replicas.filter((replica) => nodesOf(replica).includes(agent))
      const draining = new Set(here.map(({ address, id }) => (address === "" ? id : address)).toSorted())
      const before = last.find((report) => report.agent === agent)
      return before !== undefined && [...before.draining].join() === [...draining].join()
        ? before
        : { agent, rows: new Map(), draining, attempts: [], wanted: [] }
    })
    return last
  })
  return Layer.effect(
    RowExchange,
    Effect.map(RowExchange, (exchange) => ({
      publish: (report) => exchange.publish(report),
      heard: Effect.zipWith(exchange.heard, reports, (heard, drained) => [...heard, ...drained])
    }))
  ).pipe(Layer.provide(HeartbeatRowExchange.layer))
})
