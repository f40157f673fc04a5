/** The model store behind the batches and timeouts of the PostgreSQL client. The bundle has it in place of that client. */
import { LeaseStore, type LeaseStoreError, Unavailable } from "@coterie/election"
import { batched } from "@coterie/election/-/src/stores/batched.ts"
import { makeStoreCall } from "@coterie/election/-/src/stores/storeCall.ts"
import { Duration, Effect, Layer } from "effect"

import type { StoreOperation, StoreRequest } from "../world/Store.ts"
import { storeOver } from "./modelStore.ts"

/** Given to each process by `bundle.ts`. */
declare const requestOfStore: StoreRequest

const makeConnection = () =>
  batched((operations: ReadonlyArray<StoreOperation<unknown>>) =>
    Effect.tryPromise({
      try: () => requestOfStore((store) => Effect.forEach(operations, (operation) => operation(store))),
      catch: (cause) => new Unavailable({ detail: String(cause) })
    })
  )

const make = (): LeaseStore["Service"] => {
  const usual = makeConnection()
  const urgent = makeConnection()
  const during = makeStoreCall("model", Duration.seconds(2))
  // As the search for the table: the first calls share one request, which is itself part of a batch.
  let isOpen = false
  const open = batched((callers: ReadonlyArray<undefined>) =>
    Effect.map(
      usual(() => Effect.void),
      () => ((isOpen = true), callers)
    )
  )
  return storeOver(<A>(operation: LeaseStoreError["operation"], run: StoreOperation<A>) =>
    Effect.suspend(() => (isOpen ? Effect.void : open(undefined))).pipe(
      Effect.andThen((operation === "renew" ? urgent : usual)(run) as Effect.Effect<A, Unavailable>),
      during(operation)
    )
  )
}

/** What `openStore` calls. */
export const layerPostgres = (): Layer.Layer<LeaseStore> => Layer.sync(LeaseStore, make)
