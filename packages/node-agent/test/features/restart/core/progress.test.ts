import { assert, it } from "@effect/vitest"

import {
  hasRestarted,
  inOrder,
  progressFor,
  selectNodes,
  stoppedAt
} from "../../../../src/features/restart/core/progress.ts"
import type { RestartNode } from "../../../../src/features/restart/responses.ts"

const node = (name: string, change: Partial<RestartNode> = {}): RestartNode => ({
  name,
  aliases: [`agent-${name}`],
  answers: true,
  leadCount: 0,
  ...change
})

it("takes an interrupted node first, then those that are unwell, and leaders last", () => {
  const nodes = [
    node("leader", { leadCount: 1 }),
    node("agents' leader", { agent: { id: "a", isLeader: true, isSettled: true, isDrainable: true } }),
    node("follower"),
    node("behind", { trouble: "behind" }),
    node("down", { answers: false, trouble: "down" }),
    node("interrupted", { leadCount: 9 })
  ]
  const names = nodes.map(({ name }) => name)
  const order = inOrder([...nodes, node("done")], {
    done: ["done"],
    left: names,
    started: { node: "interrupted" }
  })
  assert.deepStrictEqual(
    order.map(({ name }) => name),
    names.toReversed()
  )
})

it("goes on only with a restart of the same nodes, and never leaves an interrupted node out", () => {
  const started = { node: "n2" }
  const earlier = { done: ["n1"], left: ["n2", "n3"], started }
  assert.deepStrictEqual(progressFor(["n3", "n2", "n1"], earlier), earlier)
  assert.deepStrictEqual(progressFor(["n1", "n2"], earlier), { done: [], left: ["n1", "n2"], started })
  assert.include(progressFor(["n3"], earlier).refusal, "stopped at n2")
})

it("selects by name or alias, each node once, and refuses an unknown name", () => {
  const all = [node("n1"), node("n2")]
  assert.deepStrictEqual(selectNodes(all, ["n2", "agent-n2"]), [all[1]])
  assert.deepStrictEqual(selectNodes(all, []), all)
  assert.strictEqual(selectNodes(all, ["n9"]).mistake, "the engine has no node n9; nodes: n1 and n2")
})

it("a missing response proves a restart only where there is no run id", () => {
  assert.isFalse(hasRestarted("a", node("n1", { runId: "a" }), true))
  assert.isFalse(hasRestarted("a", node("n1"), true))
  assert.isTrue(hasRestarted("a", node("n1", { runId: "b" }), false))
  assert.isFalse(hasRestarted(undefined, node("n1", { runId: "b" }), false))
  assert.isTrue(hasRestarted(undefined, node("n1"), true))
})

it("a restart that stops warns of a node whose command has begun, and of no other", () => {
  const progress = { done: [], left: ["n2"] }
  assert.include(stoppedAt("n2", progress), "stopped at n2; ")
  assert.include(stoppedAt("n2", { ...progress, started: { node: "n2" } }), "n2, which may be down; ")
})
