import { assert, describe, it } from "@effect/vitest"

import { type KeyAction, keyHelp, keysIn, type PendingKey, press } from "../../../src/dev/core/keys.ts"

const nodes = ["alpha", "bravo"]

/** The actions that the keys lead to, pressed one after the other. */
const type = (keys: string): ReadonlyArray<KeyAction> => {
  let pending: PendingKey = undefined
  const actions: Array<KeyAction> = []
  for (const key of keysIn(keys, nodes)) {
    const pressed = press(pending, key, nodes)
    pending = pressed.pending
    if (pressed.action !== undefined) actions.push(pressed.action)
  }
  return actions
}

describe("keys", () => {
  it("kill and restart the node that is named next", () => {
    assert.deepStrictEqual(type("kar b"), [
      { _tag: "Kill", node: "alpha" },
      { _tag: "Restart", node: "bravo" }
    ])
  })
  it("take a typed name as one key", () => {
    assert.deepStrictEqual(type("k bravo"), [{ _tag: "Kill", node: "bravo" }])
  })
  it("quit with q, even while a node is asked for", () => {
    assert.deepStrictEqual(type("kq"), [{ _tag: "Quit" }])
  })
  it("forget what was pending when they mean nothing", () => {
    assert.deepStrictEqual(type("kxaab"), [])
  })
  it("are explained", () => {
    assert.strictEqual(keyHelp(undefined, nodes), "k kill a node   r restart a node   q quit")
    assert.strictEqual(keyHelp("Restart", nodes), "restart which node? [a]lpha [b]ravo")
  })
})
