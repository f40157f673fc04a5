/**
 * A typed call between members. Its name and schemas are declared once, for the side that calls and the side that
 * serves.
 *
 * Messages travel as JSON over `PeerCalls`. Members of different releases call each other, so never rename a call, and
 * add only optional fields.
 */
import { Effect, Result, Schema, SchemaTransformation, type Scope } from "effect"

import type { NodeId } from "../Membership.ts"
import { assertKnown, refuseUnknown } from "../platform/options.ts"
import { CallFailed, type PeerCalls, type Question } from "./PeerCalls.ts"

/** The limits of one call; see `Question`. `timeout` defaults to 1 second. */
export type PeerCallLimits = Partial<Omit<Question, "name" | "payload">>

/** What both sides of a call agree on. */
export interface PeerCallOptions<Request, Reply, Failure> extends PeerCallLimits {
  /** A `PayloadName` that no other call in the cluster has. */
  readonly name: string
  /** Without it, the caller sends null and the server ignores what it receives. */
  readonly request?: Schema.Codec<Request, unknown>
  /** Without it, the server sends null and the caller ignores what it receives. */
  readonly reply?: Schema.Codec<Reply, unknown>
  /**
   * What the handler may fail with. The reply then travels as a `Result`, so a released call cannot gain or lose this
   * option.
   */
  readonly error?: Schema.Codec<Failure, unknown>
}

/** Describes one kind of call, for both the caller and the member that responds. */
export interface PeerCall<Request = void, Reply = void, Failure = never> {
  readonly name: string
  /** How long a call waits for its reply, unless its limits say otherwise. */
  readonly timeout: Question["timeout"]
  /**
   * Calls a peer once. Fails with the handler's error, or with `CallFailed`. Its kind is `bad_message` if the request
   * does not fit its schema, and `unreadable` if the reply does not.
   */
  readonly call: (
    calls: PeerCalls["Service"],
    peer: NodeId,
    request: Request,
    limits?: PeerCallLimits
  ) => Effect.Effect<Reply, Failure | CallFailed>
  /**
   * Serves the call until the scope closes; dies if the name is served already. `onUnreadable` answers a request that
   * does not fit its schema. Without it, such a request is logged and refused.
   */
  readonly serve: (
    calls: PeerCalls["Service"],
    handler: (request: Request, from: NodeId) => Effect.Effect<Reply, Failure>,
    onUnreadable?: (error: Schema.SchemaError, from: NodeId) => Effect.Effect<Reply, Failure>
  ) => Effect.Effect<void, never, Scope.Scope>
}

/** Declares typed calls between members. */
export const PeerCall = {
  /** Declares a call. */
  make
} as const

const limitNames = ["timeout", "replyBytesMax", "isSlow"]

function make<Request = void, Reply = void, Failure = never>(
  options: PeerCallOptions<Request, Reply, Failure>
): PeerCall<Request, Reply, Failure>
function make(options: PeerCallOptions<unknown, unknown, unknown>): PeerCall<unknown, unknown, unknown> {
  assertKnown("PeerCall.make", ["name", "request", "reply", "error", ...limitNames], options)
  const { error, name, reply = Nothing, request = Nothing, ...declared } = options
  const requests = jsonCodec(request)
  const outcomes = outcomeCodec(reply, error)
  const { timeout = "1 second" } = declared
  return {
    name,
    timeout,
    call: (calls, peer, value, limits) => {
      const failAs = (kind: string) =>
        Effect.mapError(({ message }: Schema.SchemaError) => new CallFailed({ peer, name, kind, detail: message }))
      return refuseUnknown(name, limitNames, limits).pipe(
        Effect.flatMap(() => requests.encode(value)),
        failAs("bad_message"),
        Effect.flatMap((payload) => calls.call(peer, { ...declared, timeout, ...limits, name, payload })),
        Effect.flatMap((payload) => outcomes.decode(payload).pipe(failAs("unreadable"))),
        Effect.flatMap(Effect.fromResult)
      )
    },
    serve: (calls, handler, onUnreadable = Effect.die) =>
      calls.answer(name, (from, payload) =>
        requests.decode(payload).pipe(
          Effect.matchEffect({
            onSuccess: (value) => handler(value, from),
            onFailure: (unreadable) => onUnreadable(unreadable, from)
          }),
          Effect.result,
          Effect.flatMap((outcome) => outcomes.encode(outcome)),
          Effect.orDie
        )
      )
  }
}

/** Sent as null. Any JSON is accepted, so that a later release can begin to send something. */
const Nothing: Schema.Codec<unknown, unknown> = Schema.Json.pipe(
  Schema.decodeTo(
    Schema.Void,
    SchemaTransformation.transform<void, Schema.Json>({ decode: () => undefined, encode: () => null })
  )
)

/** How the outcome of a handler travels: as a `Result` if it can fail, and otherwise as the bare reply. */
const outcomeCodec = (reply: Schema.Codec<unknown, unknown>, error: Schema.Codec<unknown, unknown> | undefined) => {
  if (error !== undefined) return jsonCodec(Schema.Result(reply, error))
  const { decode, encode } = jsonCodec(reply)
  return {
    decode: (payload: Schema.Json) => Effect.map(decode(payload), Result.succeed),
    encode: (outcome: Result.Result<unknown, unknown>) => encode(Result.getOrThrow(outcome))
  }
}

const jsonCodec = <A>(schema: Schema.Codec<A, unknown>) => {
  const json = Schema.toCodecJson(schema)
  return { decode: Schema.decodeEffect(json), encode: Schema.encodeEffect(json) }
}
