import type { ConsensusGroups } from "@coterie/election"
import { Effect } from "effect"

type Driver = ConsensusGroups["Service"]

/** Passes each call to the driver of that moment. All of them are of one kind, so they have the same optional members. */
export const newestDriver = (current: () => Driver): Driver => {
  const { confirmed, engine, inspect, readable, readsAnyReplica, rttRows, statuses, stepDown } = current()
  const call = <A, E>(use: (driver: Driver) => Effect.Effect<A, E>) => Effect.suspend(() => use(current()))
  return {
    engine,
    readsAnyReplica,
    get capabilities() {
      return current().capabilities
    },
    list: call((now) => now.list),
    skipped: call((now) => now.skipped ?? Effect.succeed([])),
    status: (group) => call((now) => now.status(group)),
    statuses: statuses && call((now) => now.statuses ?? statuses),
    reachability: (group) => call((now) => now.reachability(group)),
    probe: (group, replica) => call((now) => now.probe(group, replica)),
    transferLeadership: (...order) => call((now) => now.transferLeadership(...order)),
    stepDown: stepDown && ((...order) => call((now) => (now.stepDown ?? stepDown)(...order))),
    rttRows: rttRows && ((group) => call((now) => (now.rttRows ?? rttRows)(group))),
    confirmed: confirmed && ((group) => call((now) => (now.confirmed ?? confirmed)(group))),
    readable: readable && ((group) => call((now) => (now.readable ?? readable)(group))),
    inspect: inspect && ((options) => call((now) => (now.inspect ?? inspect)(options))),
    engineOf: (group) => current().engineOf?.(group)
  }
}
