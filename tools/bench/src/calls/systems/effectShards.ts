/** Coterie's APIs for Effect, on a `ShardCluster`. */
import { join } from "node:path"

import type { Election } from "@coterie/election"
import type { Membership, PeerCalls } from "@coterie/membership"
import { ShardKind } from "@coterie/rebalancer"
import { ShardCluster } from "@coterie/rebalancer/ShardCluster"
import { Effect, Layer, Logger, ManagedRuntime } from "effect"
import { RpcGroup } from "effect/rpc"

import { type Answer, type CallSystem, handle, type Place, type Question } from "../CallSystem.ts"
import { Deposit } from "./deposit.ts"

const space = { name: "bench", shards: 64 } as const

type Hosted<A> = Layer.Layer<A, never, Election | Membership | PeerCalls>

interface Api<A> {
  readonly owner: Hosted<A>
  readonly caller: Hosted<A>
  readonly ready: Effect.Effect<void, never, A>
  readonly call: (key: string, question: Question) => Effect.Effect<Answer, unknown, A>
}

const systemOf = <A>({ call, caller, owner, ready }: Api<A>): CallSystem => {
  const start = async (layer: Hosted<A>, { folder }: Place) => {
    const cluster = ShardCluster.layer({ name: space.name, store: `sqlite:${join(folder, "shards.db")}` })
    const runtime = ManagedRuntime.make(layer.pipe(Layer.provide(cluster), Layer.provide(Logger.layer([]))))
    await runtime.runPromise(ready)
    return runtime
  }
  return {
    serve: (place) => start(owner, place),
    connect: async (place) => {
      const runtime = await start(caller, place)
      return (question) => runtime.runPromise(call(question.account, question))
    }
  }
}

const handler = ({ question }: { readonly question: Question }) => Effect.promise(() => handle(question))

const Unchecked = ShardKind.make({
  ...space,
  request: ShardKind.unchecked<Question>(),
  reply: ShardKind.unchecked<Answer>()
})
const Checked = ShardKind.make({ ...space, request: Deposit.payloadSchema, reply: Deposit.successSchema })

const systemOfKind = (kind: typeof Unchecked, call = kind.call) =>
  systemOf({
    owner: kind.layer({ run: () => kind.answer(handler) }),
    caller: kind.layer(),
    ready: kind.use(({ ready }) => ready),
    call
  })

/** A `ShardKind` that has only types. */
export const kindWithoutSchemas = systemOfKind(Unchecked)

/** A `ShardKind` that checks requests and replies at both ends. */
export const kindWithSchemas = systemOfKind(Checked)

/** The same, with each call inside a span. Both processes then make a span for it, and neither exports it. */
export const kindWithTraces = systemOfKind(Checked, (key, question) =>
  Effect.withSpan(Checked.call(key, question), "request", { captureStackTrace: false })
)

const Accounts = ShardKind.make({ ...space, rpcs: RpcGroup.make(Deposit) })
const account = () => Effect.succeed(Accounts.of({ Deposit: (question) => handler({ question }) }))

/** A `ShardKind` with the same schemas as a method, and an entity for each account. */
export const entities = systemOf({
  owner: Accounts.layer({ run: () => Accounts.entities(account) }),
  caller: Accounts.layer(),
  ready: Accounts.use(({ ready }) => ready),
  call: (key, question) => Accounts.client(key).Deposit(question)
})
