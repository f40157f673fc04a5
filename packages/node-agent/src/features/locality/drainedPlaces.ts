/** Where operators drained: no agent gives leadership to an engine node there, even if nobody lives beside it who could say so. */
import { type HeardReport, HeartbeatRowExchange, RowExchange } from "@coterie/locality"
import { Effect, Layer, Option, Stream } from "effect"

import type { AgentBlocks } from "../../AgentBlocks.ts"
import { besideOf } from "../groups/core/planNodes.ts"

/** The exchange of rows, in which drained nodes say that they drain. */
export const drainedPlaces = ({
  decisions,
  membership,
  store
}: Pick<AgentBlocks["Service"], "decisions" | "membership" | "store">) => {
  let last: ReadonlyArray<HeardReport> = []
  /** One report for each drained node; the same one as long as it says the same, as another one would be news. */
  const reports = Effect.gen(function* () {
    const decided = Option.getOrUndefined(yield* Stream.runHead(decisions?.changes ?? Stream.empty))
    const drained = decided?.drained ?? []
    if (store === undefined || drained.length === 0) return []
    const beside = besideOf(yield* membership.members)
    const replicas = (yield* store.situation).groups.flatMap((group) => group.replicas)
    last = drained.map((agent) => {
      const here = replicas.filter(
        (replica) => replica.id === agent || replica.agents.includes(agent) || beside(replica)?.id === agent
      )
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
}
