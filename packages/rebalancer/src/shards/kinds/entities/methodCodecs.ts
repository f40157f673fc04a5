/** How the methods of an `RpcGroup` travel. A request is `{ type, payload }`, without `payload` if that is void. */
import { Schema, SchemaAST } from "effect"
import type { RpcGroup, Rpc } from "effect/rpc"

import { errorCodec } from "../errorCodec.ts"
import { messageCodec } from "../messageCodec.ts"
import type { ExchangeCodecs } from "../Messages.ts"

/** One method. Its `request` encodes a payload, and decodes to a `MethodRequest`. */
export interface Method extends ExchangeCodecs {
  readonly name: string
  readonly isStream: boolean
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

export const methodsOf = (group: AnyRpcGroup): ReadonlyArray<Method> => Array.from(group.requests.values(), methodOf)

const methodOf = ({ _tag: type, errorSchema, payloadSchema, successSchema }: AnyRpc): Method => {
  const isVoid = SchemaAST.isVoid(payloadSchema.ast)
  const head = { type: Schema.Literal(type) }
  const request = messageCodec(isVoid ? Schema.Struct(head) : Schema.Struct({ ...head, payload: payloadSchema }))
  const isStream = "~effect/rpc/RpcSchema/StreamSchema" in successSchema
  const { error = Schema.Never, success = successSchema } = isStream ? successSchema : {}
  const method: Method = {
    name: type,
    isStream,
    request: {
      // As Effect's own client does, `make` fills in defaults and constructs a class.
      encode: (payload) => request.encode(isVoid ? { type } : { type, payload: payloadSchema.make(payload) }),
      decode: (sent): MethodRequest => {
        // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- It has passed the schema above.
        const { payload } = request.decode(sent) as { readonly payload?: unknown }
        return { method, payload }
      }
    },
    reply: messageCodec(success),
    error: errorCodec(isStream ? Schema.Union([error, errorSchema]) : errorSchema)
  }
  return method
}
