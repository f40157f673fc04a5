import { execFileSync } from "node:child_process"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { Effect, Random } from "effect"
import { assert, describe, it, onTestFinished } from "vitest"

import { runSeed } from "../src/runSeed.ts"

describe("the seed of a run", () => {
  it("is 1 outside git, and then follows the files of the commit", () => {
    const cwd = mkdtempSync(join(tmpdir(), "coterie-seed-"))
    onTestFinished(() => rmSync(cwd, { recursive: true }))
    const git = (...args: ReadonlyArray<string>) =>
      execFileSync("git", ["-c", "user.name=a", "-c", "user.email=a@example.invalid", ...args], { cwd })
    const seedAfterCommit = (text: string) => {
      writeFileSync(join(cwd, "file"), text)
      git("add", "file")
      git("commit", "--allow-empty", "--no-gpg-sign", "--message", text)
      return runSeed(undefined, cwd)
    }
    assert.strictEqual(runSeed(undefined, cwd), 1)
    git("init", "--quiet")
    const [first, same, other] = ["a", "a", "b"].map(seedAfterCommit)
    assert.strictEqual(same, first)
    assert.notStrictEqual(other, first)
  })

  it("may be chosen", () => {
    assert.strictEqual(runSeed("0", "."), 0)
    for (const wrong of ["x", "-1", "1.5", "268435456"])
      assert.throws(() => runSeed(wrong, "."), /COTERIE_SEED must be a whole number below 268435456/)
  })

  const drawn: Array<ReadonlyArray<number>> = []
  it("gives a test the same numbers each time, from Math.random and from Effect", { repeats: 1 }, () => {
    drawn.push([Math.random(), Effect.runSync(Random.next)])
    assert.deepStrictEqual(drawn.at(-1), drawn[0])
    assert.notStrictEqual(drawn[0]?.[0], drawn[0]?.[1])
  })
})
