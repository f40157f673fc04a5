/** The model of a lease store: `LeaseStore.layerMemory` on a server. Its client is `entries/modelStore.ts`. */
import { LeaseStore } from "@coterie/election/internal/LeaseStore"
import { Effect } from "effect"

import type { Process } from "./Process.ts"
import type { Server } from "./Server.ts"

/** An operation on the store's data. It must be synchronous. */
export type StoreOperation<A> = (store: LeaseStore["Service"]) => Effect.Effect<A, unknown>

/** Runs an operation at the server. After a rejection, it may have run or may still run. */
export type StoreRequest = <A>(operation: StoreOperation<A>) => Promise<A>

/** The store of a world. */
export class Store {
  /** The option `store` that reaches it. */
  readonly url = "rqlite:http://store.invalid:4001"
  readonly server: Server
  readonly #data = Effect.runSync(Effect.provide(LeaseStore, LeaseStore.layerMemory))

  constructor(server: Server) {
    this.server = server
  }

  /** Runs an operation at once, as only the harness can. */
  peek<A>(operation: StoreOperation<A>): A {
    return Effect.runSync(operation(this.#data))
  }

  /** The connection of a process. */
  connect(client: Process): StoreRequest {
    return (operation) => this.server.request(client, () => this.peek(operation))
  }
}
