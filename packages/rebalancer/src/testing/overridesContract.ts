/** What every layer of `Overrides` must do. Run each case against fresh ones, on a node that leads. */
import { broken, type ContractBroken, type ContractCase, expect, notApplicable } from "@coterie/membership/testing"
import { Clock, Effect, Fiber, Stream } from "effect"

import { type Decided, type Decision, Overrides } from "../overrides/Overrides.ts"

const decide = (decision: Decision) =>
  Effect.flatMap(Overrides, (decisions) => decisions.decide(decision)).pipe(
    Effect.mapError(({ message }) => broken("a confirmed decision", message))
  )

const expectDecided = Effect.fnUntraced(function* (expected: Partial<Decided>) {
  const found = yield* Effect.mapError((yield* Overrides).read, ({ message }) => broken("an answer", message))
  const wanted = JSON.stringify({ drained: [], pins: [], paused: null, ...expected })
  const { drained, paused, pins } = found
  yield* expect(JSON.stringify({ drained, pins, paused }) === wanted, wanted, found)
})

/** A pause this long must be reported, and so must its end. If it ends before the first poll, a longer one is tried. */
const expectPauseToEnd = (millis: number): Effect.Effect<void, ContractBroken, Overrides> =>
  Effect.gen(function* () {
    const untilMillis = (yield* Clock.currentTimeMillis) + millis
    const { version } = yield* decide({ _tag: "pause", untilMillis })
    const told = yield* (yield* Overrides).changes.pipe(
      Stream.dropWhile((decided) => decided.version < version),
      Stream.takeUntil(({ paused }) => paused === null),
      Stream.runCollect
    )
    const endedMillis = yield* Clock.currentTimeMillis
    yield* expect(endedMillis >= untilMillis, "the end no sooner than asked for", told)
    if (told.length === 1) return yield* expectPauseToEnd(2 * millis)
    yield* expect(told.length === 2, "the pause, and its end", told)
  })

/** The contract of `Overrides`. */
export const overridesContract: ReadonlyArray<ContractCase<Overrides>> = [
  {
    name: "nothing is decided at first; what was decided holds until it is taken back",
    run: Effect.gen(function* () {
      yield* expectDecided({})
      yield* decide({ _tag: "drain", node: "b" })
      const paused = { untilMillis: (yield* Clock.currentTimeMillis) + 3_600_000 }
      yield* decide({ _tag: "pause", ...paused })
      yield* expectDecided({ drained: ["b"], paused })
      yield* decide({ _tag: "undrain", node: "b" })
      yield* expectDecided({ paused })
      yield* decide({ _tag: "resume" })
      yield* expectDecided({})
    })
  },
  {
    name: "a decision that is repeated, or takes back what was never decided, changes nothing",
    run: Effect.gen(function* () {
      for (const node of ["b", "a", "b"]) yield* decide({ _tag: "drain", node })
      yield* decide({ _tag: "undrain", node: "c" })
      yield* decide({ _tag: "unpin", space: "rooms", shard: 3 })
      yield* expectDecided({ drained: ["a", "b"] })
    })
  },
  {
    name: "a pause ends by itself",
    run: Effect.gen(function* () {
      yield* expectDecided({})
      yield* expectPauseToEnd(200)
      yield* expectDecided({})
    })
  },
  {
    name: "the record names who decided what, why and when",
    run: Effect.gen(function* () {
      const begun = yield* Clock.currentTimeMillis
      const decision = { _tag: "drain", node: "b", by: "ann", reason: "new disk" } as const
      yield* decide(decision)
      yield* decide({ _tag: "drain", node: "b", by: "bob" })
      const { record } = yield* decide({ _tag: "undrain", node: "b" })
      yield* expect(record.length === 2, "the two decisions that changed something", record)
      yield* expect(JSON.stringify(record[0]?.decision) === JSON.stringify(decision), "the drain", record)
      yield* expect((record[0]?.atMillis ?? 0) >= begun, "a time since the case began", record)
    })
  },
  {
    name: "a shard is pinned to one node at a time",
    run: Effect.gen(function* () {
      const place = { space: "rooms", shard: 7 }
      yield* decide({ _tag: "pin", ...place, node: "a" })
      yield* decide({ _tag: "pin", ...place, shard: 2, node: "a" })
      yield* decide({ _tag: "pin", ...place, node: "b" })
      yield* expectDecided({
        pins: [
          { ...place, shard: 2, node: "a" },
          { ...place, node: "b" }
        ]
      })
      yield* decide({ _tag: "unpin", ...place })
      yield* expectDecided({ pins: [{ ...place, shard: 2, node: "a" }] })
    })
  },
  {
    name: "of decisions at the same time none is lost",
    run: Effect.gen(function* () {
      const nodes = ["a", "b", "c", "d", "e", "f"]
      yield* Effect.forEach(nodes, (node) => decide({ _tag: "drain", node }), { concurrency: "unbounded" })
      yield* expectDecided({ drained: nodes })
    })
  },
  {
    name: "a batch takes effect whole at the version that it expects, and not at all at another",
    run: Effect.gen(function* () {
      const service = yield* Overrides
      if (service.decideAll === undefined) return yield* notApplicable("the layer has no `decideAll`")
      const { version } = yield* decide({ _tag: "drain", node: "a" })
      const decisions = [
        { _tag: "undrain", node: "a" },
        { _tag: "drain", node: "b" },
        { _tag: "drain", node: "c" }
      ] as const
      const late = yield* Effect.result(service.decideAll({ decisions, expectedVersion: version - 1 }))
      const refusal = late._tag === "Failure" && late.failure._tag === "DecisionRefused" ? late.failure : undefined
      yield* expect(refusal?.currentVersion === version, "a refusal that names the version", late)
      yield* expectDecided({ drained: ["a"] })
      const stored = yield* Effect.result(service.decideAll({ decisions, expectedVersion: version }))
      yield* expect(stored._tag === "Success" && stored.success.version === version + 3, "three more versions", stored)
      yield* expectDecided({ drained: ["b", "c"] })
    })
  },
  {
    name: "changes begin with what is decided, and tell of later decisions",
    run: Effect.gen(function* () {
      const { changes } = yield* Overrides
      yield* decide({ _tag: "drain", node: "a" })
      const knows = (...nodes: ReadonlyArray<string>) =>
        Stream.runHead(Stream.filter(changes, ({ drained }) => drained.join() === nodes.join()))
      yield* knows("a")
      const later = yield* Effect.forkChild(knows("a", "b"))
      yield* decide({ _tag: "drain", node: "b" })
      yield* Fiber.join(later)
    })
  }
]
