/** The caller's side of a kind with `rpcs`. */
import { type Context, type Effect, Predicate, Stream } from "effect"

import { type NamedCall, spanName } from "../../calls/spans.ts"
import type { ShardStreamOptions } from "../../model/ShardQuestion.ts"
import type { ShardCallOptions } from "../../model/ShardsService.ts"
import type { ShardsService } from "../../model/ShardsService.ts"
import { callWith, subscribeWith } from "../kindClient.ts"
import type { Method } from "./methodCodecs.ts"

type StreamOptions = ShardStreamOptions<Effect.Effect<void>>

type Request = [method: Method, key: string, payload: unknown, options: StreamOptions | undefined]

interface Invoke<R = never> {
  readonly call: (...request: Request) => Effect.Effect<unknown, unknown, R>
  readonly subscribe: (...request: Request) => Stream.Stream<unknown, unknown, R>
}

const invokeAt = (shards: ShardsService): Invoke => ({
  call: (method, key, request, options) => {
    const named: NamedCall = {
      ...options,
      [spanName]: method.isTraced.client && `${shards.name}.${method.name}`
    }
    return callWith(shards, method, { key, request, options: named })
  },
  subscribe: (method, key, request, options) => subscribeWith(shards, method, { key, request, options })
})

const entityClient =
  <R>(methods: ReadonlyArray<Method>, invoke: Invoke<R>) =>
  (key: string, callOptions?: ShardCallOptions): object => {
    const client: Record<string, (payload: unknown, options?: StreamOptions) => unknown> = {}
    for (const method of methods)
      client[method.name] = method.isStream
        ? (payload, options) => invoke.subscribe(method, key, payload, options)
        : (payload, options) =>
            invoke.call(
              method,
              key,
              payload,
              Predicate.isObject(options) ? { ...callOptions, ...options } : callOptions
            )
    return client
  }

/** What the service of a kind has for its methods. */
export const entityService = (methods: ReadonlyArray<Method>, shards: ShardsService) => {
  const invoke = invokeAt(shards)
  return { client: entityClient(methods, invoke), "~invoke": invoke }
}

/** The `client` of the kind itself, whose methods need its service. */
export const entityCalls = <Id>(
  methods: ReadonlyArray<Method>,
  service: Pick<Context.Service<Id, { readonly "~invoke": Invoke }>, "use" | "useSync">
) => ({
  client: entityClient(methods, {
    call: (...args) => service.use((own) => own["~invoke"].call(...args)),
    subscribe: (...args) => Stream.unwrap(service.useSync((own) => own["~invoke"].subscribe(...args)))
  })
})
