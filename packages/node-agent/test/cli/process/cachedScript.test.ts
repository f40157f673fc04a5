import { spawnSync } from "node:child_process"
import { chmodSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { temporaryFolder } from "../../temporaryFolder.ts"

const source = new URL("../../../src/cli/process/cachedScript.ts", import.meta.url).href

const script = Effect.map(temporaryFolder, (folder) => {
  const file = join(folder, "script.cjs")
  const cacheFile = join(folder, "cache")
  const release = (word: string) => writeFileSync(file, `const say = () => console.log("${word}"); say()`)
  const inode = () => statSync(cacheFile, { throwIfNoEntry: false })?.ino
  /** What a process printed, and what became of the cache. */
  const run = (use = "status") => {
    const before = inode()
    const program = `import("${source}").then((it) => it.runCachedScript(${JSON.stringify({ file, cacheFile, use })}))`
    const { status, stderr, stdout } = spawnSync(process.execPath, ["--eval", program], { encoding: "utf8" })
    assert.strictEqual(status, 0, stderr)
    return `${stdout.trim()}, ${inode() === before ? "kept" : "written"}`
  }
  release("old")
  return { cacheFile, folder, release, run }
})

describe("the cache of a script", () => {
  it.effect("is written once for each use, and never stands in for a new release of the same length", () =>
    Effect.map(script, ({ release, run }) => {
      assert.deepStrictEqual([run(), run("store"), run()], ["old, written", "old, written", "old, kept"])
      release("new")
      assert.strictEqual(run(), "new, written")
    })
  )

  it.effect("is replaced when it is damaged, empty, or open to other users", () =>
    Effect.map(script, ({ cacheFile, run }) => {
      run()
      writeFileSync(cacheFile, readFileSync(cacheFile, "latin1").replace("old", "bad"), "latin1")
      assert.strictEqual(run(), "old, written")
      writeFileSync(cacheFile, "")
      assert.strictEqual(run(), "old, written")
      chmodSync(cacheFile, 0o666)
      assert.strictEqual(run(), "old, written")
    })
  )

  it.effect("is done without where it cannot be written, and leaves no file behind", () =>
    Effect.map(script, ({ cacheFile, folder, run }) => {
      mkdirSync(cacheFile)
      assert.strictEqual(run(), "old, kept")
      assert.sameMembers(readdirSync(folder), ["cache", "script.cjs"])
    })
  )
})
