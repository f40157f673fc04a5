/** The client of the model store. The bundle has it in place of the client of rqlite. */
import { LeaseStore, LeaseStoreError, Unavailable } from "@coterie/election"
import { Effect, Layer } from "effect"

import type { StoreOperation, StoreRequest } from "../world/Store.ts"

/** Given to each process by `bundle.ts`. */
declare const requestOfStore: StoreRequest

/** The store behind a connection. */
export const modelStore = (request: StoreRequest): LeaseStore["Service"] =>
  storeOver((operation, run) =>
    Effect.tryPromise({
      try: (signal) => request(run, signal),
      catch: (cause) =>
        new LeaseStoreError({ store: "model", operation, reason: new Unavailable({ detail: String(cause) }) })
    })
  )

/** The store whose calls all go through this function. */
export const storeOver = (
  call: <A>(operation: LeaseStoreError["operation"], run: StoreOperation<A>) => Effect.Effect<A, LeaseStoreError>
): LeaseStore["Service"] => ({
  system: "model",
  survivesRestarts: true,
  keepsReleased: true,
  read: (name) => call("read", (store) => store.read(name)),
  takeOver: (name, claim) => call("takeOver", (store) => store.takeOver(name, claim)),
  renew: (name, by) => call("renew", (store) => store.renew(name, by)),
  release: (name, by) => call("release", (store) => store.release(name, by)),
  notes: {
    read: (name, note) => call("readNote", (store) => store.notes.read(name, note)),
    write: (name, note, change) => call("writeNote", (store) => store.notes.write(name, note, change))
  }
})

/** What `openStore` calls. */
export const layerRqlite = (): Layer.Layer<LeaseStore> => Layer.sync(LeaseStore, () => modelStore(requestOfStore))
