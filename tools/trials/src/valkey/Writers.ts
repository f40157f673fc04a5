/** Clients that write to some slots far more often than to others, and remember every write that was acknowledged. */
import { SlotClient } from "./SlotClient.ts"
import { slotTags } from "./slotTags.ts"

/** Part of the writes that goes to hot slots. */
const hotShare = 0.7

/** How unequal hot slots are: the n-th gets 1 / n^0.6 of what the first gets. */
const skew = 0.6

/** Writers that are content with an acknowledgement, and writers that also wait until a replica has the write. */
const counts = { plain: 16, careful: 4 }

/** Writes, and those that the servers had no longer at the end. */
export interface Losses {
  readonly acknowledged: number
  readonly acknowledgedLost: number
  /** Writes that `WAIT 1` confirmed. */
  readonly confirmed: number
  readonly confirmedLost: number
}

const tags = slotTags()

/** Running writers. */
export class Writers {
  readonly #name: string
  readonly #hot: ReadonlyArray<number>
  readonly #clients: ReadonlyArray<SlotClient>
  readonly #loops: ReadonlyArray<Promise<void>>
  readonly #acknowledged = new Uint32Array(tags.length)
  readonly #confirmed = new Uint32Array(tags.length)
  #writes = new Uint32Array(tags.length)
  #longestWait = 0
  #isStopped = false

  /**
   * Starts writing. `name` keeps the counters apart from those of other writers; `hot` are the hot slots, the hottest
   * first.
   */
  constructor(name: string, nodes: ReadonlyArray<string>, hot: ReadonlyArray<number>) {
    this.#name = name
    this.#hot = hotTable(hot)
    const shared = new SlotClient(nodes)
    // WAIT holds its connection up, so each careful writer has one of its own.
    const own = Array.from({ length: counts.careful }, () => new SlotClient(nodes))
    this.#clients = [shared, ...own]
    this.#loops = [
      ...Array.from({ length: counts.plain }, () => this.#write(shared, false)),
      ...own.map((client) => this.#write(client, true))
    ]
  }

  /** Acknowledged writes by slot since the last call. */
  takeWrites(): Uint32Array {
    const seen = this.#writes
    this.#writes = new Uint32Array(tags.length)
    return seen
  }

  /**
   * The longest that a client waited for a write since the last call, redirections and retries included, in
   * milliseconds.
   */
  takeLongestWait(): number {
    const seen = this.#longestWait
    this.#longestWait = 0
    return seen
  }

  /** Ends the writers and compares what they were told with what the servers have. */
  async stop(): Promise<Losses> {
    this.#isStopped = true
    await Promise.all(this.#loops)
    const losses = {
      acknowledged: total(this.#acknowledged),
      acknowledgedLost: await this.#lost(this.#acknowledged, false),
      confirmed: total(this.#confirmed),
      confirmedLost: await this.#lost(this.#confirmed, true)
    }
    for (const client of this.#clients) client.close()
    return losses
  }

  async #write(client: SlotClient, isCareful: boolean): Promise<void> {
    while (!this.#isStopped) {
      const slot = Math.random() < hotShare ? choose(this.#hot) : Math.floor(Math.random() * tags.length)
      const start = performance.now()
      const outcome = await client.increment(slot, keyOf(this.#name, slot, isCareful), isCareful)
      this.#longestWait = Math.max(this.#longestWait, performance.now() - start)
      if (outcome === "unknown") continue
      count(this.#writes, slot)
      if (!isCareful) count(this.#acknowledged, slot)
      else if (outcome === "confirmed") count(this.#confirmed, slot)
    }
  }

  async #lost(expected: Uint32Array, isCareful: boolean): Promise<number> {
    const [client] = this.#clients
    const written = [...expected.entries()].filter(([, writes]) => writes > 0)
    const lost = await Promise.all(
      written.map(async ([slot, writes]) =>
        Math.max(0, writes - Number((await client?.query(slot, "GET", keyOf(this.#name, slot, isCareful))) ?? 0))
      )
    )
    return lost.reduce((sum, value) => sum + value, 0)
  }
}

const keyOf = (name: string, slot: number, isCareful: boolean): string =>
  `${tags[slot]}${name}${isCareful ? ":careful" : ""}`

const count = (counters: Uint32Array, slot: number): void => {
  counters[slot] = (counters[slot] ?? 0) + 1
}

const total = (counters: Uint32Array): number => counters.reduce((sum, value) => sum + value, 0)

const choose = (slots: ReadonlyArray<number>): number => slots[Math.floor(Math.random() * slots.length)] ?? 0

/** Each hot slot as often as its share demands, so that a random entry is a fair choice. */
const hotTable = (hot: ReadonlyArray<number>): ReadonlyArray<number> =>
  hot.flatMap((slot, index) => Array.from({ length: Math.round(1000 / (index + 1) ** skew) }, () => slot))
