/** The owner's end of a stream: it takes items from the user's generator while the reader has room for them. */
import { monotonicMillisOf } from "@coterie/membership"
import { type Alarm, makeAlarm, nextBeat } from "@coterie/membership/internal/alarm"
import { type Context, Stream } from "effect"

import { ownerLost } from "../calls/Attempt.ts"
import { ChannelEnd } from "../calls/Channel.ts"
import { type Handler, type HandlerRun, unsendableAnswer } from "../calls/handlers.ts"
import { reportDefects } from "../calls/reportDefects.ts"
import { handlerSpanOptions } from "../calls/spans.ts"
import { untilNextTurn } from "../calls/turnTimer.ts"
import { decodeAnnotated, decodeValue, type Encoded, encodeValue } from "../calls/values.ts"
import type { ShardQuestion, ShardSubscription } from "../model/ShardQuestion.ts"
import { stallBeatMillis, ownerStallMillis } from "./stalls.ts"

/** The argument of a generator of `runShards`. When the shard moves, the next owner gets it again. */
export interface StreamCall<Question, Item> extends ShardSubscription<Question, Item> {
  /** Fires when the reader has gone or the shard is leaving. Pass it to whatever the generator waits for. */
  readonly signal: AbortSignal
}

/** What the reader knows from earlier owners. It sends that first, and then `End`. */
interface Earlier {
  Data?: Encoded
  Position?: Encoded
}

/** A handler of streams. The generator is told to end when the stream does, and is not waited for. */
export const streamHandler =
  <Question, Item>(generate: (asked: StreamCall<Question, Item>) => AsyncIterable<Item>, readsNotes = false): Handler =>
  (asked, run) => {
    const controller = new AbortController()
    const { signal } = controller
    const earlier: Earlier = {}
    // The signal fires only in its turn.
    let isClosed = false
    const serve = async (): Promise<void> => {
      // A reader in this process sends `End` before `open` has returned.
      await Promise.resolve()
      // Thousands of streams reopen together when their entity or their shard has closed.
      for (let turn = untilNextTurn(); turn !== undefined; turn = untilNextTurn()) await turn
      if (isClosed) return
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- The types of questions and items are the user's promise.
      const call = { ...subscriptionOf(asked, earlier, end, readsNotes), signal } as StreamCall<Question, Item>
      await sendItems(generate(call)[Symbol.asyncIterator](), { close, end, run, signal })
    }
    const end = new ChannelEnd((payload) => {
      if (payload._tag !== "End") earlier[payload._tag] = payload.value
      else
        void serve()
          // A generator usually throws when its signal is aborted. Nobody would get that error.
          .catch((thrown: unknown) => signal.aborted || run.fail(thrown))
          .finally(() => controller.abort(closed))
    })
    const close = (): void => {
      isClosed = true
      run.end(ownerLost)
      void abortInTurn(controller)
    }
    run.onLeaving(close)
    end.peer = run.attempt.channel?.open(end)
    return close
  }

/** A handler whose streams run with these services, in the trace of their reader. */
export const effectStreamHandler =
  <R>(
    generate: (asked: StreamCall<unknown, unknown>) => Stream.Stream<unknown, unknown, R>,
    services: Context.Context<R>,
    readsNotes: boolean,
    operation: string | false = "stream"
  ): Handler =>
  (asked, run) => {
    const { name } = run.attempt
    const iterate = (call: StreamCall<unknown, unknown>) =>
      Stream.toAsyncIterableWith(
        Stream.onError(
          operation === false
            ? generate(call)
            : Stream.withSpan(generate(call), `${name}.${operation}`, handlerSpanOptions(run.attempt)),
          reportDefects
        ),
        services
      )
    return streamHandler(iterate, readsNotes)(asked, run)
  }

/** One reason for all signals: making an error takes longer than closing a stream. */
const closed = new DOMException("the stream was closed", "AbortError")

/** Thousands of generators end together when their shard leaves. They take turns with the handover and with leases. */
const abortInTurn = async (controller: AbortController): Promise<void> => {
  for (let turn = untilNextTurn(); turn !== undefined; turn = untilNextTurn()) await turn
  controller.abort(closed)
}

const subscriptionOf = (
  asked: ShardQuestion<unknown>,
  earlier: Earlier,
  end: ChannelEnd,
  readsNotes: boolean
): ShardSubscription<unknown, unknown> => ({
  ...asked,
  last: earlier.Data === undefined ? undefined : (readsNotes ? decodeAnnotated : decodeValue)(earlier.Data),
  resume: <Position>(start: Position) => {
    if (earlier.Position === undefined) {
      earlier.Position = encodeValue(start)
      end.send({ _tag: "Position", value: earlier.Position })
    }
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- An earlier owner passed the same type.
    return decodeValue(earlier.Position) as Position
  }
})

interface Sending {
  readonly close: () => void
  readonly end: ChannelEnd
  readonly run: HandlerRun
  readonly signal: AbortSignal
}

const sendItems = async (items: AsyncIterator<unknown>, { close, end, run, signal }: Sending): Promise<void> => {
  let stall: Alarm | undefined
  // Not `for await`, which could end the generator only after its next item. Nobody is left to hear of an error in its clean-up.
  const endItems = async () => items.return?.()
  signal.addEventListener("abort", () => {
    stall?.clear()
    void endItems().catch(() => undefined)
  })
  for (;;) {
    const next = await items.next()
    if (next.done === true) return run.answer(null)
    for (let room = end.untilRoom(); room !== undefined && !signal.aborted; room = end.untilRoom()) {
      stall ??= makeAlarm(run.clock, close)
      stall.set(nextBeat(monotonicMillisOf(run.clock) + ownerStallMillis, stallBeatMillis))
      await room
      stall.clear()
    }
    if (signal.aborted) return
    try {
      end.send({ _tag: "Data", value: encodeValue(next.value) })
    } catch (thrown) {
      return run.end(unsendableAnswer(thrown))
    }
  }
}
