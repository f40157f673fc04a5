/** How the methods of an `RpcGroup` travel. A request is `{ type, payload }`, without `payload` if that is void. */
import { Context, Schema, SchemaAST } from "effect"
import type { RpcGroup, Rpc } from "effect/rpc"

import { errorCodec } from "../errorCodec.ts"
import { messageCodec, requestCodec } from "../messageCodec.ts"
import type { ExchangeCodecs } from "../Messages.ts"

/** One method. Its `request` encodes a payload, and decodes to a `MethodRequest`. */
export interface Method extends ExchangeCodecs {
  readonly name: string
  readonly isStream: boolean
  /** Whether its caller and its owner make a span. */
  readonly isTraced: { readonly client: boolean; readonly server: boolean }
}

export interface MethodRequest {
  readonly method: Method
  readonly payload: unknown
}

type Codec = Schema.Codec<unknown, unknown>

/** What we read of an `Rpc`. The types of `ShardKind.make` have refused schemas that need services. */
export interface AnyRpc extends Rpc.Any {
  readonly payloadSchema: Codec
  /** That of a stream has the schemas of its items and its errors. */
  readonly successSchema: Codec & { readonly success?: Codec; readonly error?: Codec }
  readonly errorSchema: Codec
  readonly middlewares: ReadonlySet<unknown>
}

export type AnyRpcGroup = Pick<RpcGroup.RpcGroup<AnyRpc>, "requests" | "annotations">

/** The annotations of `Rpc` that a method obeys. They go by their keys, so that a kind loads none of `effect/rpc`. */
export const obeyed = {
  parseOptions: Context.Service<SchemaAST.ParseOptions>("effect/rpc/Rpc/ParseOptions"),
  tracing: Context.Service<string>("effect/rpc/Rpc/TracingEnabled")
}

/** `defaults` apply unless a method's annotation says otherwise. */
export const methodsOf = (group: AnyRpcGroup, defaults: SchemaAST.ParseOptions): ReadonlyArray<Method> =>
  Array.from(group.requests.values(), (rpc) => methodOf(rpc, defaults))

const methodOf = (rpc: AnyRpc, defaults: SchemaAST.ParseOptions): Method => {
  const { _tag: type, annotations, errorSchema, payloadSchema, successSchema } = rpc
  const options = { ...defaults, ...Context.getOrUndefined(annotations, obeyed.parseOptions) }
  const tracing = Context.getOrUndefined(annotations, obeyed.tracing) ?? "both"
  const isVoid = SchemaAST.isVoid(payloadSchema.ast)
  const Payload = isVoid ? Schema.optionalKey(payloadSchema) : payloadSchema
  const request = requestCodec(Schema.Struct({ type: Schema.Literal(type), payload: Payload }), options)
  const isStream = "~effect/rpc/RpcSchema/StreamSchema" in successSchema
  const { error = Schema.Never, success = successSchema } = isStream ? successSchema : {}
  const method: Method = {
    name: type,
    isStream,
    isTraced: { client: ["both", "client"].includes(tracing), server: ["both", "server"].includes(tracing) },
    request: {
      // As Effect's own client does, `make` fills in defaults and constructs a class.
      encode: (payload) => request.encode(isVoid ? { type } : { type, payload: payloadSchema.make(payload) }),
      decode: (sent): MethodRequest => {
        // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- It has passed the schema above.
        const { payload } = request.decode(sent) as { readonly payload?: unknown }
        return { method, payload }
      }
    },
    reply: messageCodec(success, options),
    error: errorCodec(isStream ? Schema.Union([error, errorSchema]) : errorSchema, options)
  }
  return method
}
