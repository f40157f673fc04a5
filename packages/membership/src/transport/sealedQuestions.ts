/** The asking side of sealed heartbeats: what is known of the peers, and what to do with one that opens no seal. */
import { Effect, Metric, Result } from "effect"

import { decodeReply } from "../heartbeat/messageCodec.ts"
import { monotonicMillis } from "../platform/monotonicMillis.ts"
import type { StreamEnd } from "../swim/seal/streamSeal.ts"
import type { HttpAnswer } from "./HttpAnswer.ts"
import { openText, sealedBytesMax, sealText } from "./sealedText.ts"

/** One question of this node. */
export interface SealedQuestion<E> {
  readonly address: string
  readonly text: string
  /** Largest answer in bytes, before it is sealed. */
  readonly answerBytesMax: number
  /** Posts a body and reads an answer of at most so many bytes. */
  readonly post: (body: string, answerBytesMax: number) => Effect.Effect<HttpAnswer, E>
}

/** Answer to a question for another process: whoever asked now knows this one. */
export const askAgain = "again"

const unsealed = Metric.counter("heartbeat_unsealed_total", {
  description: "Unencrypted exchanges of a node that has keys with nodes that have none",
  incremental: true
})

/** Counts an exchange in plain text. */
export const countUnsealed = Metric.update(unsealed, 1)

/** How long a node that could not open a seal is talked to in plain text before a seal is tried again. */
const plainMillis = 60_000
/** Addresses of which something is known. */
const addressesMax = 256

/** What is known of an address. */
interface Known {
  /** The process that answered there last. */
  readonly process?: string
  /** Until when it is talked to in plain text. */
  readonly plainUntilMillis?: number
}

/** What is known of the addresses that were used last. */
const makeKnown = () => {
  const addresses = new Map<string, Known>()
  return {
    get: (address: string): Known => addresses.get(address) ?? {},
    set: (address: string, known: Known): void => {
      addresses.delete(address)
      addresses.set(address, known)
      const [oldest] = addresses.keys()
      if (addresses.size > addressesMax && oldest !== undefined) addresses.delete(oldest)
    }
  }
}

/** Asks with a seal; with `acceptPlaintext` a node that opens none is asked in plain text. `open` begins a stream. */
export const makeAsk = (open: () => StreamEnd, acceptPlaintext: boolean) => {
  const known = makeKnown()

  const askOnce = Effect.fnUntraced(function* <E>({ address, answerBytesMax, post, text }: SealedQuestion<E>) {
    const stream = open()
    const body = sealText(stream, `${known.get(address).process ?? ""}\n${text}`)
    const answer = yield* post(body, sealedBytesMax(answerBytesMax))
    const opened = openText(stream, answer.body)
    if (Result.isFailure(opened))
      return { isSealed: false, answer, refusal: yield* refusalIn(answer), detail: opened.failure } as const
    known.set(address, { process: stream.peer()?.instance ?? "" })
    return { isSealed: true, answer: { status: answer.status, body: opened.success } } as const
  })

  const askSealed = <E>(question: SealedQuestion<E>) =>
    Effect.filterOrElse(
      askOnce(question),
      (asked) => !(asked.isSealed && asked.answer.body === askAgain),
      () => askOnce(question)
    )

  const askEither = Effect.fnUntraced(function* <E>(question: SealedQuestion<E>) {
    const { address } = question
    const now = yield* monotonicMillis
    const { plainUntilMillis = 0 } = known.get(address)
    if (now < plainUntilMillis) {
      const answer = yield* askPlain(question)
      // It may have its keys by now, and want nothing else.
      if ((yield* refusalIn(answer))?.reason !== "unknown_sender") return answer
    }
    const asked = yield* askSealed(question)
    if (asked.isSealed) return asked.answer
    if (plainUntilMillis === 0)
      yield* Effect.logWarning("a peer cannot decrypt our heartbeats, so they are sent to it in plain text", {
        address,
        // A peer with other keys names them in its refusal.
        detail: asked.refusal?.reason === "unknown_sender" ? asked.refusal.detail : "it has no keys"
      })
    known.set(address, { plainUntilMillis: now + plainMillis })
    return yield* askPlain(question)
  })

  const askOnlySealed = Effect.fnUntraced(function* <E>(question: SealedQuestion<E>) {
    const asked = yield* askSealed(question)
    // Anybody may refuse, as anybody may break a connection; nothing else is believed without a seal.
    return asked.isSealed || asked.refusal !== undefined ? asked.answer : yield* Effect.fail(asked.detail)
  })

  return acceptPlaintext ? askEither : askOnlySealed
}

const askPlain = <E>({ answerBytesMax, post, text }: SealedQuestion<E>) =>
  Effect.andThen(countUnsealed, post(text, answerBytesMax))

/** The refusal that was answered in plain text, if it is one. */
const refusalIn = ({ body }: HttpAnswer) =>
  decodeReply(body).pipe(
    Effect.map((reply) => (reply._tag === "Refusal" ? reply : undefined)),
    Effect.orElseSucceed(() => undefined)
  )
