/** A follower and the voter that answers it, in a cluster of 30. */
import { CallFailed, Membership, type MembershipChange, PeerCalls } from "@coterie/membership"
import { assert, it } from "@effect/vitest"
import { Context, Duration, Effect, Layer, PubSub, Stream, SubscriptionRef } from "effect"
import { TestClock } from "effect/testing"

import { answerFollowers, Election, FollowedElection, type Leadership } from "../../../src/index.ts"
import { answerAfterReset } from "../../../src/strategies/followed/core/following.ts"

const start = Effect.gen(function* () {
  const net = { questions: 0, hintsToLose: 0, isCut: false }
  const handlers = new Map<string, Parameters<PeerCalls["Service"]["answer"]>[1]>()
  const callsOf = (self: string) =>
    PeerCalls.of({
      addressOf: () => Effect.undefined,
      answer: (name, handler) => Effect.sync(() => void handlers.set(`${self} ${name}`, handler)),
      call: (peer, { name, payload, timeout }) =>
        Effect.suspend(() => {
          if (peer === "n0") net.questions++
          const handler = handlers.get(`${peer} ${name}`)
          return handler === undefined || net.isCut || (peer === "n1" && net.hintsToLose-- > 0)
            ? Effect.delay(Effect.fail(new CallFailed({ peer, name, kind: "timeout", detail: "" })), timeout)
            : handler(self, payload)
        })
    })

  const known = yield* SubscriptionRef.make<Leadership>({ leader: "n0", term: 1 })
  const voter = yield* Layer.build(
    Layer.mock(Election, {
      self: "n0",
      leadership: SubscriptionRef.get(known),
      changes: SubscriptionRef.changes(known),
      quorum: Effect.succeed({ alive: 1, needed: 1, present: true })
    })
  )
  yield* answerFollowers(Context.get(voter, Election), callsOf("n0"), true)

  const changes = yield* PubSub.unbounded<MembershipChange>()
  const member = { id: "n0", state: "alive", address: undefined, sinceMillis: 0, metadata: {} } as const
  const follower = yield* FollowedElection.layer({
    voters: ["n0"],
    interval: Duration.seconds(1),
    deadAfter: Duration.seconds(4)
  }).pipe(
    Layer.provide([
      Layer.succeed(PeerCalls, callsOf("n1")),
      Layer.mock(Membership, {
        self: "n1",
        members: Effect.succeed(Array.from({ length: 30 }, (_, index) => ({ ...member, id: `n${index}` }))),
        changes: Stream.fromPubSub(changes)
      })
    ]),
    Layer.build
  )
  const after = (time: Duration.Input) =>
    Effect.andThen(TestClock.adjust(time), Context.get(follower, Election).leadership)
  assert.deepStrictEqual(yield* after("2500 millis"), { leader: "n0", term: 1 })
  return {
    net,
    after,
    elect: (term: number) => SubscriptionRef.set(known, { leader: "n0", term }),
    suspect: PubSub.publish(changes, { kind: "suspected", member, previous: "alive", reason: "silent" })
  }
})

it.effect("a follower asks seldom while nothing changes", () =>
  Effect.gen(function* () {
    const { after, net } = yield* start
    net.questions = 0
    assert.strictEqual((yield* after("90 seconds")).leader, "n0")
    assert.strictEqual(net.questions, 3)
  })
)

it.effect("a follower hears of each change within an interval", () =>
  Effect.gen(function* () {
    const { after, elect } = yield* start
    for (const term of [2, 3, 4]) {
      yield* elect(term)
      assert.strictEqual((yield* after("1 second")).term, term)
    }
  })
)

it.effect("a lost hint is sent again, and a follower that gets none asks in the end", () =>
  Effect.gen(function* () {
    const { after, elect, net } = yield* start
    net.hintsToLose = 2
    yield* elect(2)
    assert.strictEqual((yield* after("3 seconds")).term, 2)
    net.hintsToLose = Infinity
    yield* elect(3)
    assert.strictEqual((yield* after("30 seconds")).term, 3)
  })
)

it.effect("a follower that is cut off forgets the leader once it suspects a member", () =>
  Effect.gen(function* () {
    const { after, net, suspect } = yield* start
    net.isCut = true
    yield* suspect
    assert.isUndefined((yield* after("6 seconds")).leader)
  })
)

it.effect("a follower ignores an older term at first, and follows it if the voters have started again", () =>
  Effect.gen(function* () {
    const { after, elect } = yield* start
    yield* elect(7)
    yield* after("2 seconds")
    yield* elect(1)
    assert.strictEqual((yield* after("3 seconds")).term, 7)
    assert.deepStrictEqual(yield* after("5 seconds"), { leader: "n0", term: 1 })
  })
)

it.effect("the time for which a follower was cut off does not count towards following an older term", () =>
  Effect.gen(function* () {
    const { after, elect, net, suspect } = yield* start
    yield* elect(7)
    yield* after("2 seconds")
    net.isCut = true
    yield* Effect.all([suspect, elect(1), after("20 seconds")])
    net.isCut = false
    assert.strictEqual((yield* after("3 seconds")).term, 7)
    assert.deepStrictEqual(yield* after("5 seconds"), { leader: "n0", term: 1 })
  })
)

it("only older answers from a majority of the voters show that they have started again", () => {
  const answer = { leader: "n0", term: 1, quorum: { alive: 3, needed: 3, present: true } }
  const voters = ["n0", "n1", "n2", "n3"]
  assert.isUndefined(answerAfterReset([answer, answer], voters))
  assert.strictEqual(answerAfterReset([answer, answer, answer], voters), answer)
})
