/** The model of a lease store: `LeaseStore.layerMemory` on a server. Its client is `entries/modelStore.ts`. */
import { LeaseStore } from "@coterie/election/internal/LeaseStore"
import { Effect, Predicate } from "effect"

import type { Process } from "./Process.ts"
import type { Server } from "./Server.ts"

/** An operation on the store's data. It must be synchronous. */
export type StoreOperation<A> = (store: LeaseStore["Service"]) => Effect.Effect<A, unknown>

/**
 * Runs an operation at the server. After a rejection, it may have run or may still run. `signal` says that the caller
 * has given up.
 */
export type StoreRequest = <A>(operation: StoreOperation<A>, signal?: AbortSignal) => Promise<A>

const emptyStore = () => Effect.runSync(Effect.provide(LeaseStore, LeaseStore.layerMemory))

/** The store of a world. */
export class Store {
  /** The option `store` that reaches it. */
  readonly url = "rqlite:http://store.invalid:4001"
  readonly server: Server
  #data = emptyStore()
  #history: Array<StoreOperation<unknown>> = []
  readonly #seen = new Set<string>()

  constructor(server: Server) {
    this.server = server
  }

  /** Runs an operation at once, as only the harness can. */
  peek<A>(operation: StoreOperation<A>): A {
    this.#history.push(operation)
    return Effect.runSync(operation(this.#data))
  }

  /** Puts the store back to when this share of its operations had run. 0 empties it. */
  restore(share: number): void {
    this.#data = emptyStore()
    this.#history = this.#history.slice(0, share * this.#history.length)
    for (const operation of this.#history) Effect.runSyncExit(operation(this.#data))
  }

  /** Whether a process has read a lease with this epoch. A response after its timeout does not count. */
  hasShown(process: string, epoch: number): boolean {
    return this.#seen.has(`${process} ${epoch}`)
  }

  /** The connection of a process. */
  connect(client: Process): StoreRequest {
    const note = (result: unknown) => {
      if (Predicate.hasProperty(result, "epoch")) this.#seen.add(`${client.name} ${Number(result.epoch)}`)
    }
    return (operation, signal) => {
      const response = this.server.request(client, () => this.peek(operation))
      void response.then(
        (result) => signal?.aborted === true || note(result),
        () => {}
      )
      return response
    }
  }
}
