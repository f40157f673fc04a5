/**
 * Runs the program of "Build a clustered service" from the sources. CI leaves this file out: `packages:try` runs it
 * from the packed packages.
 */
import { join } from "node:path"

import { describe, expect, it } from "vitest"

import { root } from "../src/Sources.ts"
import { tryKvAgents, tryKvNodes } from "../src/tryKv.ts"

const program = (file: string) =>
  [process.execPath, "--conditions=@coterie/source", join(root, "examples/kv", file)] as const

describe("examples/kv", { timeout: 600_000 }, () => {
  it("has every key at one owner after its leader is killed and a node joins", async () => {
    await expect(tryKvNodes(program("node.ts"))).resolves.toBeUndefined()
  })
  it("runs as agents, and empties a drained node", async () => {
    await expect(tryKvAgents(program("agent.ts"))).resolves.toBeUndefined()
  })
})
