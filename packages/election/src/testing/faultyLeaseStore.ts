/** A lease store with faults that a test turns on and off, around any store. */
import { type Duration, Effect } from "effect"

import { Unavailable } from "../ConsensusGroups.ts"
import { type LeaseNotes, type LeaseStore, LeaseStoreError } from "../stores/LeaseStore.ts"

/**
 * What happens to calls: they are refused immediately, die immediately, hang without taking effect, hang after taking
 * effect, or are delayed.
 */
export type LeaseStoreFault =
  | { readonly _tag: "None" }
  | { readonly _tag: "Outage" }
  | { readonly _tag: "Defect" }
  | { readonly _tag: "Hang" }
  | { readonly _tag: "LostReply" }
  | { readonly _tag: "Slow"; readonly delay: Duration.Input }

/** A store and the fault in front of it. */
export interface FaultyLeaseStore {
  readonly store: LeaseStore["Service"]
  /** The fault of calls from now on; calls in progress keep theirs. */
  set(fault: LeaseStoreFault): void
  /** Calls so far, whatever became of them. */
  readonly calls: () => number
}

/**
 * Wraps a store so that a test can inject faults; there are none at first. To make contenders fail independently, give
 * each its own wrapper around one store.
 */
export const makeFaultyLeaseStore = (store: LeaseStore["Service"]): FaultyLeaseStore => {
  let fault: LeaseStoreFault = { _tag: "None" }
  let calls = 0
  const through = <A>(
    operation: LeaseStoreError["operation"],
    call: Effect.Effect<A, LeaseStoreError>
  ): Effect.Effect<A, LeaseStoreError> =>
    Effect.suspend(() => {
      calls += 1
      switch (fault._tag) {
        case "None":
          return call
        case "Outage": {
          const reason = new Unavailable({ detail: "the test turned it off" })
          return Effect.fail(new LeaseStoreError({ store: store.system, operation, reason }))
        }
        case "Defect":
          return Effect.die(new Error("the test has a bug"))
        case "Hang":
          return Effect.never
        case "LostReply":
          return Effect.andThen(call, Effect.never)
        case "Slow":
          return Effect.delay(call, fault.delay)
      }
    })
  return {
    store: {
      // The members that make no call, such as `mayLoseWrites`, decide how an election treats the store.
      ...store,
      system: store.system,
      ...(store.waitMillis && { waitMillis: store.waitMillis.bind(store) }),
      read: (name) => through("read", store.read(name)),
      takeOver: (name, claim) => through("takeOver", store.takeOver(name, claim)),
      renew: (name, by) => through("renew", store.renew(name, by)),
      release: (name, by) => through("release", store.release(name, by)),
      notes: faultyNotes(store.notes, through),
      survivesRestarts: store.survivesRestarts ?? false
    },
    set: (next) => void (fault = next),
    calls: () => calls
  }
}

const faultyNotes = (
  notes: LeaseNotes,
  through: <A>(
    operation: LeaseStoreError["operation"],
    call: Effect.Effect<A, LeaseStoreError>
  ) => Effect.Effect<A, LeaseStoreError>
): LeaseNotes => ({
  read: (name, note) => through("readNote", notes.read(name, note)),
  write: (name, note, change) => through("writeNote", notes.write(name, note, change))
})
