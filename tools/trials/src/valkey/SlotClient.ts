/** A cluster client that knows of each write whether it was acknowledged, and that can ask a replica for it. */
import { setTimeout as pause } from "node:timers/promises"

import { Redis } from "ioredis"

/** What became of a write; unknown when the connection broke between the command and its answer. */
export type Outcome = "acknowledged" | "confirmed" | "unknown"

/** Milliseconds before a write that was surely not carried out is tried again. */
const retryMillis = 10

/** Milliseconds that `WAIT` gives a replica. */
const waitMillis = 1000

/** Sends writes to the owner of their slot, and follows the slot where it goes. */
export class SlotClient {
  readonly #seeds: ReadonlyArray<string>
  readonly #onRefusal: ((message: string) => void) | undefined
  readonly #connections = new Map<string, Promise<Redis>>()
  #owners: Array<string | undefined> = []
  #isClosed = false

  /** `onRefusal` gets each error that a server answers with. */
  constructor(seeds: ReadonlyArray<string>, onRefusal?: (message: string) => void) {
    this.#seeds = seeds
    this.#onRefusal = onRefusal
  }

  /** Adds 1 to a counter. `confirmed` when `isCareful` and a replica has it too, which `WAIT 1` tells. */
  increment(slot: number, key: string, isCareful: boolean): Promise<Outcome> {
    return this.#untilAccepted(slot, async (connection) => {
      const written = connection.incr(key)
      const copies = isCareful ? connection.wait(1, waitMillis).catch(() => 0) : 0
      await written
      return (await copies) >= 1 ? "confirmed" : "acknowledged"
    })
  }

  /** Sends any command that writes to the slot. */
  write(slot: number, command: string, ...words: ReadonlyArray<string>): Promise<Outcome> {
    return this.#untilAccepted(slot, (connection) => connection.call(command, ...words).then(() => "acknowledged"))
  }

  /** The address that owns each slot, as the first known node that answers sees it. */
  owners(): Promise<ReadonlyArray<string>> {
    return this.#findOwners()
  }

  /** The reply to a command that reads from the slot; fails when the slot has no owner that answers for 10 s. */
  async query(slot: number, command: string, ...words: ReadonlyArray<string>): Promise<unknown> {
    for (let millis = 0; millis < 10_000; millis += retryMillis) {
      const connection = await this.#ownerOf(slot)
      try {
        if (connection !== undefined) return await connection.call(command, ...words)
      } catch (cause) {
        this.#follow(slot, cause)
      }
      await pause(retryMillis)
    }
    throw new Error(`slot ${slot} has no owner that answers`)
  }

  /** Closes every connection and ends what is being tried. */
  close(): void {
    this.#isClosed = true
    for (const connection of this.#connections.values())
      void connection.then(
        (open) => open.disconnect(),
        () => undefined
      )
  }

  /** Sends a write again for as long as it was surely not carried out. */
  async #untilAccepted(slot: number, send: (connection: Redis) => Promise<Outcome>): Promise<Outcome> {
    while (!this.#isClosed) {
      const connection = await this.#ownerOf(slot)
      if (connection === undefined) {
        await pause(retryMillis)
        continue
      }
      try {
        return await send(connection)
      } catch (cause) {
        if (!this.#follow(slot, cause)) return "unknown"
      }
    }
    return "unknown"
  }

  /** Whether the server surely did nothing, as it answered with an error; with `MOVED` it also says who owns the slot. */
  #follow(slot: number, cause: unknown): boolean {
    const isRefusal = cause instanceof Error && cause.name === "ReplyError"
    if (isRefusal) {
      this.#onRefusal?.(cause.message)
      this.#owners[slot] = /^MOVED \d+ (\S+)$/.exec(cause.message)?.[1]
    } else this.#owners = []
    return isRefusal
  }

  /** The connection to a slot's owner; undefined while it has none that answers. */
  async #ownerOf(slot: number): Promise<Redis | undefined> {
    if (this.#owners.length === 0) this.#owners = await this.#findOwners()
    const address = this.#owners[slot]
    if (address === undefined) {
      this.#owners = []
      return undefined
    }
    try {
      return await this.#connect(address)
    } catch {
      this.#owners = []
      return undefined
    }
  }

  #connect(address: string): Promise<Redis> {
    const known = this.#connections.get(address)
    if (known !== undefined) return known
    const client = new Redis(`redis://${address}`, {
      lazyConnect: true,
      retryStrategy: null,
      commandTimeout: 10_000
    })
    const forget = () => void this.#connections.delete(address)
    client.on("error", () => undefined).once("end", forget)
    const opening = client.connect().then(() => client)
    this.#connections.set(address, opening)
    opening.catch(forget)
    return opening
  }

  /** Asks each known node in turn. */
  async #findOwners(): Promise<Array<string>> {
    for (const seed of this.#seeds) {
      try {
        const ranges = (await (await this.#connect(seed)).call("CLUSTER", "SLOTS")) as ReadonlyArray<
          [number, number, [string, number]]
        >
        const owners: Array<string> = []
        for (const [first, last, [host, port]] of ranges) {
          owners.length = Math.max(owners.length, last + 1)
          owners.fill(`${host}:${port}`, first, last + 1)
        }
        return owners
      } catch {
        continue
      }
    }
    return []
  }
}
