import { LeaderLease } from "@coterie/election"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { makeFence } from "../../../../src/features/decommission/makeFence.ts"
import { stepInGroup } from "../../../../src/features/decommission/parts/groupPart.ts"
import { Turns } from "../../../../src/features/drain/Turns.ts"
import { executor } from "../../../../src/features/groups/executor.ts"
import { Groups } from "../../../../src/features/groups/Groups.ts"

const members = ["n1", "n2", "n3", "n4"].map((name) => ({
  id: name,
  name,
  peerAddress: name,
  answers: true,
  isCaughtUp: true,
  isVoter: true
}))

/** An agent that is asked to take the leader n1 out. `step` returns what the engine got, or why it got nothing. */
const delegateAt = (leadership) => {
  const noted = []
  const noteHandOver = (one) =>
    Effect.sync(() => (noted.push(one), (ending) => Effect.sync(() => ending ?? noted.pop())))
  const delegate = {
    fence: makeFence({ leadership: Effect.succeed(leadership) }, () => 0),
    readEngines: Effect.succeed([]),
    executor: executor.pipe(
      Effect.provideService(Turns, { guard: (_, work) => work }),
      Effect.provideService(Groups, { handovers: { note: noteHandOver } }),
      Effect.runSync
    )
  }
  const step = Effect.fnUntraced(function* (token: number | undefined) {
    const sent = []
    const send = (change) => Effect.sync(() => (sent.push(change._tag), { _tag: "Accepted" }))
    const view = { reading: { group: "db", leader: "n1", joinsAs: "learner", members }, send }
    const intent = { group: "db", old: members[0], witnesses: ["n2"] }
    const { blockers } = yield* stepInGroup(view, { intent, consent: {}, mode: "act", token }, delegate)
    return [...sent, ...blockers.map(({ problem }) => problem)].join()
  })
  return { noted, step }
}

it.effect("refuses a step with an older token, or with none", () =>
  Effect.gen(function* () {
    const { step } = delegateAt({ leader: undefined, term: 9 })
    assert.strictEqual(yield* step(5), "TransferLeadership")
    assert.match(yield* step(4), /^the step has the fencing token 4, and an agent has seen 5$/)
    assert.match(yield* step(undefined), /and an agent has seen 5$/)
  })
)

it.effect("refuses a deposed leader before its successor has sent a step, and records only real handovers", () =>
  Effect.gen(function* () {
    const { noted, step } = delegateAt({ leader: "n2", term: 6 })
    assert.match(yield* step(5), /^the step has the fencing token 5/)
    const expired = Effect.provideService(step(6), LeaderLease, { check: Effect.fail("lost") } as never)
    assert.strictEqual(yield* expired, "this agent no longer leads")
    assert.isEmpty(noted)
    yield* step(6)
    assert.deepStrictEqual(
      noted.map(({ cause, to }) => `${to} ${cause.kind}`),
      ["n2 decommission"]
    )
  })
)
