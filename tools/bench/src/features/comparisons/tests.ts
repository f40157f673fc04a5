/** What a user's test on `TestCluster` takes, with three nodes that run entities. */
import { TestCluster } from "@coterie/election/testing"
import { ShardKind } from "@coterie/rebalancer"
import { drawFrom } from "@coterie/tools-trials/harness/randomNumbers"
import { Effect, Layer, type Scope } from "effect"
import { Entity, TestRunner } from "effect/cluster"
import { RpcGroup } from "effect/rpc"
import { TestClock } from "effect/testing"

import type { Message } from "../../calls/CallSystem.ts"
import { methods } from "../../calls/methods.ts"
import { rpcOf } from "../../calls/systems/rpcOf.ts"
import type { Feature, Input, Sample } from "../Comparison.ts"
import { meanOf, timeOnce } from "../timing.ts"

const rpc = rpcOf(methods.integer)
const Accounts = ShardKind.make({ name: "accounts", shards: 30, rpcs: RpcGroup.make(rpc) })
const service = Accounts.layer({
  run: () => Accounts.entities(() => Effect.succeed(Accounts.of({ Call: Effect.succeed })))
})
const Account = Entity.make("Account", [rpc])

const drawRequests = ({ seed, size }: Input): ReadonlyArray<Message> => {
  const draw = drawFrom(seed)
  return Array.from({ length: size }, () => methods.integer.draw(draw, `account-${draw.below(size)}`, 1))
}

const startCluster = Effect.fnUntraced(function* (seed: number) {
  const cluster = yield* TestCluster.make({ layer: () => service, seed })
  yield* cluster.run(
    "a",
    Accounts.use(({ ready }) => ready)
  )
  return cluster
})

const asTest = <A>(test: Effect.Effect<A, unknown, Scope.Scope>) =>
  Effect.provide(Effect.scoped(test), TestClock.layer())

const ourTest = Effect.fnUntraced(function* (requests: ReadonlyArray<Message>, seed: number) {
  const cluster = yield* startCluster(seed)
  yield* cluster.run(
    "a",
    Effect.forEach(requests, (request) => Accounts.client(request.account).Call(request))
  )
}, asTest)

const startPeer = Effect.gen(function* () {
  const entities = Account.toLayer({ Call: ({ payload }) => Effect.succeed(payload) })
  const cluster = yield* Layer.build(Layer.provideMerge(entities, TestRunner.layer))
  yield* TestClock.adjust("1 second")
  return cluster
})

const peerTest = Effect.fnUntraced(function* (requests: ReadonlyArray<Message>) {
  const clientOf = yield* Effect.provide(Account.client, yield* startPeer)
  yield* Effect.forEach(requests, (request) => clientOf(request.account).Call(request))
}, asTest)

const wholeTest =
  (test: typeof ourTest): Sample =>
  (input) =>
    meanOf(timeOnce(test(drawRequests(input), input.seed)))

/** `advance` takes steps of this length, so that messages arrive between them. */
const stepMillis = 10

export const feature: Feature = Effect.succeed({
  calls: {
    task: "time of a whole test with N calls",
    size: 100,
    ours: { "Effect: `TestCluster`": wholeTest(ourTest) },
    peer: { name: "Effect Cluster's `TestRunner`, which has one node", sample: wholeTest(peerTest) }
  },
  advance: {
    task: "time to let N virtual seconds pass",
    size: 15,
    ours: {
      "Effect: `TestCluster`": ({ seed, size }) =>
        asTest(Effect.flatMap(startCluster(seed), ({ advance }) => timeOnce(advance(1000 * size))))
    },
    peer: {
      name: `Effect Cluster's \`TestRunner\`, in the same steps of ${stepMillis} ms`,
      sample: ({ size }) =>
        asTest(
          Effect.andThen(
            startPeer,
            timeOnce(Effect.replicateEffect(TestClock.adjust(stepMillis), (1000 * size) / stepMillis))
          )
        )
    }
  }
})
