/** The reader's end of a stream. It opens the stream again whenever its owner is lost. */
import { Effect, Result, Stream } from "effect"

import { ChannelEnd, type Payload, type Peer } from "../calls/Channel.ts"
import { decodeValue, type Encoded } from "../calls/values.ts"
import { ShardCallFailed } from "../ShardCallFailed.ts"
import type { ShardStreamOptions } from "../ShardQuestion.ts"
import type { Caller, CallResult } from "../shards/callOwner.ts"
import type { ShardsService } from "../ShardsService.ts"

/** How `runShards` subscribes to a key. */
export interface SubscribeOptions extends ShardStreamOptions<() => unknown> {
  /** Closes the stream. The loop that reads it then throws `ShardCallFailed` with the code `aborted`. */
  readonly signal?: AbortSignal | undefined
}

/** Outlasts the failover after a crash, also with the long lease of Kubernetes. */
const reopenTimeout = "1 minute"

/** The items of a key. Each loop over them opens a stream of its own. */
export const subscribe = <Item>(
  caller: Caller,
  key: string,
  question: unknown,
  options: SubscribeOptions = {}
): AsyncIterable<Item> => ({
  [Symbol.asyncIterator]: () => new Subscription<Item>(caller, { key, question, options })
})

/** `Shards.subscribe` by a caller. */
export const effectSubscribe =
  (caller: Caller): NonNullable<ShardsService["subscribe"]> =>
  (key, question, { onReopen = Effect.void, timeout } = {}) =>
    Stream.unwrap(
      Effect.map(Effect.context(), (context) =>
        Stream.fromAsyncIterable(
          subscribe(caller, key, question, {
            timeout,
            onReopen: () => Effect.runPromiseWith(context)(onReopen)
          }),
          (thrown) => {
            if (thrown instanceof ShardCallFailed) return thrown
            throw thrown
          }
        )
      )
    )

interface Request {
  readonly key: string
  readonly question: unknown
  readonly options: SubscribeOptions
}

const done = { done: true, value: undefined } as const

/** Not an async generator, whose `return` would wait for the next item. */
class Subscription<Item> implements AsyncIterator<Item> {
  readonly #caller: Caller
  readonly #request: Request
  /** Set while an owner serves the stream. */
  #end: ChannelEnd | undefined
  #abortCall: (() => void) | undefined
  /** Items that have arrived, and that the reader has not taken. */
  #items: Array<Encoded> = []
  #last: Encoded | undefined
  #position: Encoded | undefined
  #hasOpened = false
  #untoldReopenings = 0
  /** How the stream has ended. */
  #result: CallResult | undefined
  #changed: PromiseWithResolvers<void> | undefined

  constructor(caller: Caller, request: Request) {
    this.#caller = caller
    this.#request = request
    request.options.signal?.addEventListener("abort", this.#abort)
    this.#call()
  }

  async next(): Promise<IteratorResult<Item, undefined>> {
    try {
      for (;;) {
        if (this.#untoldReopenings > 0) {
          this.#untoldReopenings--
          await this.#request.options.onReopen?.()
          continue
        }
        const item = this.#items.shift()
        if (item !== undefined) return { done: false, value: this.#take(item) }
        if (this.#result !== undefined) return Result.getOrThrow(Result.map(this.#result, () => done))
        await (this.#changed ??= Promise.withResolvers()).promise
      }
    } catch (thrown) {
      await this.return()
      throw thrown
    }
  }

  async return(): Promise<IteratorResult<Item, undefined>> {
    this.#abort()
    this.#result = Result.void
    return done
  }

  readonly #abort = (): void => {
    this.#items = []
    this.#untoldReopenings = 0
    this.#abortCall?.()
  }

  #take(item: Encoded): Item {
    this.#last = item
    this.#end?.markRead(item)
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- The type of items is the user's promise.
    return decodeValue(item) as Item
  }

  #call(): void {
    const { key, options, question } = this.#request
    const timeout = options.timeout ?? (this.#hasOpened ? reopenTimeout : undefined)
    const channel = { kind: "stream", open: (owner: Peer) => this.#open(owner) } as const
    this.#abortCall = this.#caller.call(
      key,
      question,
      { timeout, signal: options.signal, channel, onOwnerLost: () => this.#reopen() },
      (result) => this.#close(result)
    )
  }

  #open(owner: Peer): Peer {
    const end = new ChannelEnd((payload) => this.#end === end && this.#receive(payload))
    end.peer = owner
    this.#end = end
    if (this.#hasOpened && this.#position === undefined) this.#untoldReopenings++
    this.#hasOpened = true
    if (this.#position !== undefined) end.send({ _tag: "Position", value: this.#position })
    if (this.#last !== undefined) end.send({ _tag: "Data", value: this.#last })
    end.send({ _tag: "End" })
    this.#wake()
    return end
  }

  #receive(payload: Payload): void {
    if (payload._tag === "Position") this.#position = payload.value
    if (payload._tag !== "Data") return
    this.#items.push(payload.value)
    this.#wake()
  }

  #reopen(): void {
    this.#end = undefined
    this.#items = []
    this.#call()
  }

  #close(result: CallResult): void {
    this.#end = undefined
    this.#result = result
    this.#request.options.signal?.removeEventListener("abort", this.#abort)
    this.#wake()
  }

  #wake(): void {
    this.#changed?.resolve()
    this.#changed = undefined
  }
}
