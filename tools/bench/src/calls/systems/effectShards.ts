/** Coterie's APIs for Effect, on a `ShardCluster`. */
import { ShardKind } from "@coterie/rebalancer"
import { Effect, ManagedRuntime } from "effect"
import { RpcGroup } from "effect/rpc"

import { type Hosted, onCluster } from "../../harness/onCluster.ts"
import type { CallSystem, Message, Method, Place } from "../CallSystem.ts"
import { inSpan } from "./inSpan.ts"
import { rpcOf } from "./rpcOf.ts"

const space = { name: "bench", shards: 64 } as const

interface Api<A> {
  readonly owner: Hosted<A>
  readonly caller: Hosted<A>
  readonly ready: Effect.Effect<void, never, A>
  readonly call: (key: string, question: Message) => Effect.Effect<Message, unknown, A>
}

const systemOf = <A>(apiOf: (method: Method) => Api<A>): CallSystem => {
  const start = async (layer: Hosted<A>, ready: Api<A>["ready"], { folder }: Place) => {
    const runtime = ManagedRuntime.make(onCluster(layer, folder))
    await runtime.runPromise(ready)
    return runtime
  }
  return {
    serve: (place, method) => {
      const { owner, ready } = apiOf(method)
      return start(owner, ready, place)
    },
    connect: async (place, method) => {
      const { call, caller, ready } = apiOf(method)
      const runtime = await start(caller, ready, place)
      return (question) => runtime.runPromise(call(question.account, question))
    }
  }
}

const unchecked = ShardKind.unchecked<Message>()

const kindApi = ({ handle, reply, request }: Method, isChecked: boolean) => {
  const kind = ShardKind.make({
    ...space,
    ...(isChecked ? { request, reply } : { request: unchecked, reply: unchecked })
  })
  return {
    owner: kind.layer({ run: () => kind.answer(({ question }) => Effect.promise(() => handle(question))) }),
    caller: kind.layer(),
    ready: kind.use(({ ready }) => ready),
    call: kind.call
  }
}

/** A `ShardKind` that has only types. */
export const kindWithoutSchemas = systemOf((method) => kindApi(method, false))

/** A `ShardKind` that checks requests and replies at both ends. */
export const kindWithSchemas = systemOf((method) => kindApi(method, true))

/** The same, with each call inside a span. Both processes then make a span for it, and neither exports it. */
export const kindWithTraces = systemOf((method) => {
  const api = kindApi(method, true)
  return {
    ...api,
    call: (key, question) => inSpan(api.call(key, question))
  }
})

/** A `ShardKind` with the same schemas as a method, and an entity for each account. */
export const entities = systemOf((method) => {
  const Accounts = ShardKind.make({ ...space, rpcs: RpcGroup.make(rpcOf(method)) })
  const account = () =>
    Effect.succeed(Accounts.of({ Call: (question) => Effect.promise(() => method.handle(question)) }))
  return {
    owner: Accounts.layer({ run: () => Accounts.entities(account) }),
    caller: Accounts.layer(),
    ready: Accounts.use(({ ready }) => ready),
    call: (key, question) => Accounts.client(key).Call(question)
  }
})
