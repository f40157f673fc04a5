/** What every control store does; run each case against a fresh store. */
import { type ContractCase, expect } from "@coterie/membership/testing"
import { Effect, Fiber, Option, Stream } from "effect"

import { ControlStore, updateControlState } from "../compat/nodedb/ControlStore.ts"
import type { ControlState } from "../compat/nodedb/core/controlState.ts"
import { joinAsLearner } from "../compat/nodedb/core/topology.ts"

const withNode = (state: ControlState, id: string): ControlState => ({
  ...state,
  topology: joinAsLearner(state.topology, { id, address: `${id}.example:7480` })
})

const contenders = ["a", "b", "c", "d", "e", "f", "g", "h"]

/** The contract of `ControlStore`. The store may begin with any state that has no node named a to h. */
export const controlStoreContract: ReadonlyArray<ContractCase<ControlStore>> = [
  {
    name: "reads what was written last, under a higher revision",
    run: Effect.gen(function* () {
      const store = yield* ControlStore
      const before = yield* store.read
      const written = yield* store.compareAndSet(before.revision, withNode(before.state, "a"))
      const after = yield* store.read
      yield* expect(written.revision > before.revision, "a write to raise the revision", written.revision)
      yield* expect(after.revision === written.revision, "a read of the last revision", after.revision)
      yield* expect(after.state.topology.nodes.has("a"), "a read of the last state", after.state)
    })
  },
  {
    name: "refuses a write that starts from an old revision, and keeps the state",
    run: Effect.gen(function* () {
      const store = yield* ControlStore
      const old = yield* store.read
      const { revision } = yield* store.compareAndSet(old.revision, withNode(old.state, "a"))
      const late = yield* Effect.result(store.compareAndSet(old.revision, withNode(old.state, "b")))
      yield* expect(
        late._tag === "Failure" &&
          late.failure.reason._tag === "RevisionConflict" &&
          late.failure.reason.expected === old.revision &&
          late.failure.reason.actual === revision,
        "a write from an old revision to fail and name both revisions",
        late
      )
      const { nodes } = (yield* store.read).state.topology
      yield* expect(!nodes.has("b"), "a refused write to leave no trace", nodes)
    })
  },
  {
    name: "lets exactly one of several simultaneous writers win",
    run: Effect.gen(function* () {
      const store = yield* ControlStore
      const { revision, state } = yield* store.read
      const results = yield* Effect.forEach(
        contenders,
        (id) => Effect.option(store.compareAndSet(revision, withNode(state, id))),
        { concurrency: "unbounded" }
      )
      const winners = results.filter(Option.isSome).length
      yield* expect(winners === 1, "one writer to win, the others to conflict", winners)
    })
  },
  {
    name: "loses no update of writers that start over after a conflict",
    run: Effect.gen(function* () {
      yield* Effect.forEach(contenders, (id) => updateControlState((state) => Effect.succeed(withNode(state, id))), {
        concurrency: "unbounded"
      })
      const { nodes } = (yield* (yield* ControlStore).read).state.topology
      yield* expect(
        contenders.every((id) => nodes.has(id)),
        "every update in the state",
        nodes
      )
    })
  },
  {
    name: "streams the current state first, then newer ones",
    run: Effect.gen(function* () {
      const store = yield* ControlStore
      const { revision, state } = yield* store.read
      const seen: Array<number> = []
      const reader = yield* store.changes.pipe(
        Stream.tap((snapshot) => Effect.sync(() => seen.push(snapshot.revision))),
        Stream.takeUntil((snapshot) => snapshot.state.topology.nodes.has("a")),
        Stream.runDrain,
        Effect.forkChild({ startImmediately: true })
      )
      const written = yield* store.compareAndSet(revision, withNode(state, "a"))
      yield* Fiber.join(reader)
      yield* expect(seen.at(-1) === written.revision, "a reader to see the last write", seen)
      yield* expect(
        seen.every((value, index) => index === 0 || value > (seen[index - 1] ?? 0)),
        "a reader to see revisions rise",
        seen
      )
      const late = yield* Stream.runHead(store.changes)
      yield* expect(
        Option.isSome(late) && late.value.revision === written.revision,
        "a new reader to start with the current state",
        late
      )
    })
  }
]
