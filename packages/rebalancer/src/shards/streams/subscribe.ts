/** The reader's end of a stream. It opens the stream again whenever its owner is lost, and after a stall. */
import { monotonicMillisOf } from "@coterie/membership"
import { type Alarm, makeAlarm, nextBeat } from "@coterie/membership/internal/alarm"
import { unknownAmong } from "@coterie/membership/internal/options"
import { Effect, Result, Stream } from "effect"

import { Annotated } from "../calls/Annotated.ts"
import type { Caller, CallResult } from "../calls/callOwner.ts"
import { ChannelEnd, type Payload, type Peer } from "../calls/Channel.ts"
import { type CallerSpan, callerSpanOf } from "../calls/spans.ts"
import { copyValue, decodeAnnotated, decodeValue, type Encoded } from "../calls/values.ts"
import { ShardCallFailed } from "../model/ShardCallFailed.ts"
import type { ShardStreamOptions } from "../model/ShardQuestion.ts"
import type { ShardsService } from "../model/ShardsService.ts"
import { readerStallMillis, stallBeatMillis } from "./stalls.ts"

/** Options of one stream: the third argument of `subscribe`. */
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
  [Symbol.asyncIterator]: () =>
    new Subscription<Item>(refusingUnknown(caller, ["timeout", "onReopen", "signal"], options), {
      key,
      question: asAsked(question),
      options
    })
})

/**
 * A copy for later owners, because the reader may change its object. A question that cannot be copied is left for the
 * call to refuse.
 */
const asAsked = (question: unknown): unknown =>
  Result.getOrElse(
    Result.try(() => copyValue(question)),
    () => question
  )

/** The `subscribe` of a caller. */
export const effectSubscribe =
  (caller: Caller): NonNullable<ShardsService["subscribe"]> =>
  (key, question, options = {}) =>
    Stream.unwrap(
      Effect.map(Effect.context(), (context) =>
        Stream.fromAsyncIterable(
          subscribe(
            inSpan(refusingUnknown(caller, ["timeout", "onReopen"], options), callerSpanOf(context)),
            key,
            question,
            {
              timeout: options.timeout,
              onReopen: () => Effect.runPromiseWith(context)(options.onReopen ?? Effect.void)
            }
          ),
          (thrown) => {
            if (thrown instanceof ShardCallFailed) return thrown
            throw thrown
          }
        )
      )
    )

/** Every owner of the stream gets the reader's span. */
const inSpan = (caller: Caller, span: CallerSpan | undefined): Caller => ({
  ...caller,
  call: (key, question, options, onResult) => caller.call(key, question, { ...options, span }, onResult)
})

/** With an unknown option, the stream fails as a call does. */
const refusingUnknown = (caller: Caller, known: ReadonlyArray<string>, given: unknown): Caller => {
  const unknown = unknownAmong(known, given)
  return unknown === undefined
    ? caller
    : {
        ...caller,
        call: (key, question, options, onResult) => caller.call(key, question, { ...options, unknown }, onResult)
      }
}

interface Request {
  readonly key: string
  readonly question: unknown
  readonly options: SubscribeOptions
}

/** What the reader keeps from one owner to the next. */
interface Progress {
  /** The item that it took last. */
  last?: Encoded
  /** Where the stream began, if its generator resumes. */
  position?: Encoded
  /** How often `onReopen` must run before the next item. */
  untoldReopenings: number
}

/**
 * `items` have arrived, and the reader has not taken them. Opening leads to Open, and Open to Reopening and back; any
 * of them can end. Open also leads to Stalled, and that to Reopening once the reader has taken its items.
 */
type State = { readonly progress: Progress } & (
  | { readonly _tag: "Opening" | "Reopening"; abort?: () => void }
  | {
      readonly _tag: "Open"
      readonly abort?: (() => void) | undefined
      readonly end: ChannelEnd
      readonly items: Array<Encoded>
    }
  | { readonly _tag: "Stalled"; readonly abort?: undefined; readonly items: Array<Encoded> }
  | { readonly _tag: "Ended"; readonly result: CallResult; readonly items: Array<Encoded> }
)

const done = { done: true, value: undefined } as const

/** Not an async generator, whose `return` would wait for the next item. */
class Subscription<Item> implements AsyncIterator<Item> {
  readonly #caller: Caller
  readonly #request: Request
  readonly #lost = { owners: 0 }
  #state: State = { _tag: "Opening", progress: { untoldReopenings: 0 } }
  /** Calls of `next` that wait for a change. */
  readonly #waiting: Array<() => void> = []
  /** Rings at each beat while items wait for the reader. */
  readonly #stallCheck: Alarm
  #isStallCheckSet = false
  /** The beats since the reader last took an item. */
  #idleBeats = 0

  constructor(caller: Caller, request: Request) {
    this.#caller = caller
    this.#request = request
    this.#stallCheck = makeAlarm(caller.clock, () => this.#checkStall())
    request.options.signal?.addEventListener("abort", this.#abort)
    this.#call("Opening")
  }

  async next(): Promise<IteratorResult<Item, undefined>> {
    try {
      for (;;) {
        const state = this.#state
        if (state.progress.untoldReopenings > 0) {
          state.progress.untoldReopenings--
          await this.#request.options.onReopen?.()
          continue
        }
        const item = "items" in state ? state.items.shift() : undefined
        if (item !== undefined) return { done: false, value: this.#take(item) }
        if (state._tag === "Ended") return Result.getOrThrow(Result.map(state.result, () => done))
        if (state._tag === "Stalled") this.#call("Reopening")
        else await new Promise<void>((resolve) => this.#waiting.push(resolve))
      }
    } catch (thrown) {
      await this.return()
      throw thrown
    }
  }

  async return(): Promise<IteratorResult<Item, undefined>> {
    this.#abort()
    this.#end(Result.void)
    return done
  }

  readonly #abort = (): void => {
    const state = this.#state
    state.progress.untoldReopenings = 0
    if ("items" in state) state.items.length = 0
    if (state._tag !== "Ended") state.abort?.()
  }

  #take(item: Encoded): Item {
    const state = this.#state
    state.progress.last = item
    this.#idleBeats = 0
    if (state._tag === "Open") state.end.markRead(item)
    const decode = this.#request.question instanceof Annotated ? decodeAnnotated : decodeValue
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- The type of items is the user's promise.
    return decode(item) as Item
  }

  #call(_tag: "Opening" | "Reopening"): void {
    const { key, options, question } = this.#request
    const timeout = options.timeout ?? (_tag === "Reopening" ? reopenTimeout : undefined)
    const calling: State = { _tag, progress: this.#state.progress }
    const channel = { kind: "stream", open: (owner: Peer) => this.#open(owner, calling.abort) } as const
    this.#state = calling
    // An owner takes the call in a later turn, so `open` finds `abort` set.
    calling.abort = this.#caller.call(
      key,
      question,
      { timeout, signal: options.signal, channel, lost: this.#lost, onOwnerLost: () => this.#call("Reopening") },
      (result) => this.#state._tag === "Stalled" || this.#end(result)
    )
  }

  #open(owner: Peer, abort: (() => void) | undefined): Peer {
    const { _tag, progress } = this.#state
    const end = new ChannelEnd((payload) => this.#receive(end, payload))
    end.peer = owner
    this.#state = { _tag: "Open", progress, abort, end, items: [] }
    if (progress.position !== undefined) end.send({ _tag: "Position", value: progress.position })
    else if (_tag === "Reopening") progress.untoldReopenings++
    if (progress.last !== undefined) end.send({ _tag: "Data", value: progress.last })
    end.send({ _tag: "End" })
    this.#wake()
    return end
  }

  #receive(end: ChannelEnd, payload: Payload): void {
    const state = this.#state
    if (state._tag !== "Open" || state.end !== end) return
    if (payload._tag === "Position") state.progress.position = payload.value
    if (payload._tag !== "Data") return
    state.items.push(payload.value)
    if (this.#waiting.length === 0 && !this.#isStallCheckSet) this.#setStallCheck()
    this.#wake()
  }

  #setStallCheck(): void {
    this.#isStallCheckSet = true
    this.#stallCheck.set(nextBeat(monotonicMillisOf(this.#caller.clock), stallBeatMillis))
  }

  #checkStall(): void {
    const state = this.#state
    this.#isStallCheckSet = false
    if (state._tag !== "Open" || state.items.length === 0) return
    state.end.giveCredit()
    if (this.#idleBeats++ * stallBeatMillis < readerStallMillis) return this.#setStallCheck()
    this.#state = { _tag: "Stalled", progress: state.progress, items: state.items }
    state.abort?.()
  }

  #end(result: CallResult): void {
    const state = this.#state
    this.#state = {
      _tag: "Ended",
      progress: state.progress,
      result,
      items: "items" in state ? state.items : []
    }
    this.#stallCheck.clear()
    this.#request.options.signal?.removeEventListener("abort", this.#abort)
    this.#wake()
  }

  #wake(): void {
    while (this.#waiting.length > 0) this.#waiting.shift()?.()
  }
}
