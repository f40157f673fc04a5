/** The user's database: a numbered list of writes for each shard, behind a fencing token. */
import type { Process } from "../../world/Process.ts"
import type { Server } from "../../world/Server.ts"

/** Every method rejects while the server is in trouble. */
export class Ledger {
  readonly #server: Server
  readonly #shards = new Map<number, { token: number; readonly entries: Array<string> }>()

  constructor(server: Server) {
    this.#server = server
  }

  /** The ids of all writes. */
  get stored(): ReadonlySet<string> {
    return new Set([...this.#shards.values()].flatMap(({ entries }) => entries))
  }

  /** Refuses lower tokens from now on. */
  fence(client: Process, shard: number, token: number): Promise<void> {
    return this.#server.request(client, () => {
      const list = this.#listOf(shard)
      list.token = Math.max(list.token, token)
    })
  }

  length(client: Process, shard: number): Promise<number> {
    return this.#server.request(client, () => this.#listOf(shard).entries.length)
  }

  /** Returns the position of the write, or undefined if the database has seen a higher token. */
  append(client: Process, write: { readonly shard: number; readonly token: number; readonly id: string }) {
    return this.#server.request(client, (): number | undefined => {
      const list = this.#listOf(write.shard)
      if (write.token < list.token) return undefined
      list.token = write.token
      return list.entries.push(write.id)
    })
  }

  #listOf(shard: number) {
    const list = this.#shards.get(shard) ?? { token: 0, entries: [] }
    this.#shards.set(shard, list)
    return list
  }
}
