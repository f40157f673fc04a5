/** The user's code that calls, reads and subscribes. It goes on during a stop, until the shards have ended. */
import type { CallKind, Level, Method } from "../../promises/shards/History.ts"
import type { Member, Shards } from "./Member.ts"

/** A client of the shards in one process. */
export class Client {
  readonly #member: Member
  readonly #shards: Shards
  /** By shard, the position of the latest write that was acknowledged to this process. */
  readonly #written = new Map<number, number>()
  #count = 0
  #hasEnded = false

  constructor(member: Member, shards: Shards) {
    this.#member = member
    this.#shards = shards
    void shards.ended.then(() => (this.#hasEnded = true))
  }

  /** Keeps calling and reading. A call that waits for an owner is costly to simulate, so there are few during the storm. */
  async keepAsking(): Promise<void> {
    const { hasState, keys, leaseMillis, process } = this.#member
    const { random } = process
    for (let turn = 0; !this.#hasEnded; turn++) {
      const kind = random.pick<CallKind>(
        random.chance(0.1) ? ["throw", "hang", "unsendable"] : ["write", "write", "lateWrite"]
      )
      void this.call("call", turn % keys.length, kind, leaseMillis * random.pick([0.2, 0.5, 1, 2]))
      if (hasState && random.chance(0.7)) void this.#read()
      await process.sleep(random.between(0, process.world.isStormy ? 1.5 : 0.5) * leaseMillis)
    }
  }

  /** Keeps a stream open, each for a few leases. */
  async keepSubscribing(kind: "resuming" | "plain"): Promise<void> {
    const { process, record } = this.#member
    while (!this.#hasEnded) {
      const id = this.#idOf(kind)
      record({ _tag: "Opening", id, kind })
      const code = await this.#subscribe(id, kind).catch(codeOf)
      record({ _tag: "Closed", id, code })
      await process.sleep(100)
    }
  }

  async call(prefix: string, shard: number, kind: CallKind, limitMillis: number): Promise<void> {
    const { keys, process, record } = this.#member
    const id = this.#idOf(prefix)
    record({ _tag: "Called", id, kind, limitMillis })
    const limit = process.random.chance(0.8) ? { timeout: limitMillis } : { signal: this.#abortIn(limitMillis) }
    const result = await this.#shards.tryCall(keys[shard] ?? "", { id, kind }, limit)
    const { outcome } = result
    if (outcome !== "answered") {
      const isIntact = outcome === "failed" && result.error.message === id
      return record({ _tag: "Returned", id, outcome, isIntact, detail: `${result.code}: ${result.detail}` })
    }
    const { position } = result.answer
    if (position !== undefined) this.#written.set(shard, position)
    record({ _tag: "Returned", id, outcome, isIntact: result.answer.id === id, position })
  }

  async invoke(method: Method): Promise<void> {
    const id = this.#idOf(method)
    this.#member.record({ _tag: "Invoked", id, method })
    await Promise.allSettled([this.#shards[method]()])
    this.#member.record({ _tag: "Settled", id })
  }

  async #read(): Promise<void> {
    const { keys, leaseMillis, process, record } = this.#member
    const { random } = process
    const id = this.#idOf("read")
    const shard = Math.floor(random.between(0, keys.length))
    const seconds = (random.pick([0.1, 0.3, 1.5]) * leaseMillis) / 1000
    const level = random.pick<Level>(["strong", "eventual", `bounded_staleness:${seconds}`])
    const after = random.chance(0.3) ? this.#written.get(shard) : undefined
    const timeout = leaseMillis * random.pick([0.2, 0.5, 2])
    record({ _tag: "Asked", id, shard, level, after, limitMillis: timeout })
    try {
      const read = await this.#shards.read(keys[shard] ?? "", id, { level, after, timeout })
      const { age, answer, position, servedBy } = read
      const isIntact = answer.id === id && answer.shard === shard && !answer.isClosed
      const isRemote = ![process.name, process.host.name].includes(servedBy)
      record({ _tag: "Read", id, seen: answer.length, position, age, servedBy, isRemote, isIntact })
    } catch (error) {
      record({ _tag: "ReadFailed", id, code: codeOf(error), detail: String(error) })
    }
  }

  /** The reader is slow at times, so that a move finds items that were not delivered. */
  async #subscribe(id: string, kind: "resuming" | "plain"): Promise<string | undefined> {
    const { keys, leaseMillis, process, record } = this.#member
    const { random } = process
    const onReopen = () => record({ _tag: "Reopened", id })
    for await (const { position = 0 } of this.#shards.subscribe(random.pick(keys), { id, kind }, { onReopen })) {
      record({ _tag: "Item", id, number: position })
      if (random.chance(0.04)) return undefined
      if (random.chance(0.1)) await process.sleep(random.between(0, leaseMillis))
    }
    return "ended"
  }

  #idOf(prefix: string): string {
    return `${prefix}-${this.#member.process.name}-${++this.#count}`
  }

  #abortIn(millis: number): AbortSignal {
    const controller = new AbortController()
    this.#member.process.after(millis, () => controller.abort())
    return controller.signal
  }
}

const codeOf = (failure: unknown): string => (failure as { readonly code?: string }).code ?? String(failure)
