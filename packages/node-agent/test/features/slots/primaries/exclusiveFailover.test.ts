import { Membership, type PeerCalls } from "@coterie/membership"
import { assert, it } from "@effect/vitest"
import { Effect, Latch, References } from "effect"

import { makeExclusiveFailover } from "../../../../src/features/slots/primaries/exclusiveFailover.ts"
import { versionLabel } from "../../../../src/peers/memberLabels.ts"
import { PeerNetwork } from "../../../../src/peers/PeerNetwork.ts"

const members = ["n1", "n2"].map((id) => ({ id, state: "alive", metadata: { [versionLabel]: "1" } }))

const ask = ({ promote }): Effect.Effect<unknown, Error> => promote({ name: "a2" }, { name: "a1" })

it.effect("two agents that are asked at the same moment don't both start a failover", () =>
  Effect.gen(function* () {
    const handlers = new Map<string, Parameters<PeerCalls["Service"]["answer"]>[1]>()
    const bothAsk = yield* Latch.make()
    let questions = 0
    let promotions = 0
    const agent = (self: string) => {
      const calls: PeerCalls["Service"] = {
        addressOf: Effect.succeed,
        answer: (_, handler) => Effect.sync(() => void handlers.set(self, handler)),
        call: Effect.fnUntraced(function* (peer, { payload }) {
          const reply = yield* handlers.get(peer)(self, payload)
          yield* ++questions < 2 ? bothAsk.await : bothAsk.open
          return reply
        })
      }
      const engine = {
        isMoving: Effect.succeed(false),
        obstacle: Effect.undefined,
        promote: () => Effect.sync(() => void promotions++)
      }
      return makeExclusiveFailover(engine).pipe(
        Effect.provideService(Membership, { self, members: Effect.succeed(members) } as never),
        Effect.provideService(PeerNetwork, { calls } as never)
      )
    }
    const agents = [yield* agent("n1"), yield* agent("n2")]
    yield* Effect.forEach(agents, (one) => Effect.ignore(ask(one)), { concurrency: 2 })
    assert.isAtMost(promotions, 1)

    promotions = 0
    yield* Effect.forEach(agents, ask)
    assert.strictEqual(promotions, 2)
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None"))
)
