import { spawnSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"

import { assert, describe, it } from "vitest"

const root = join(import.meta.dirname, "..")

/** Runs the program on this Node, which says that it is another version. */
const runAs = (version: string) => {
  const pretend = `Object.defineProperty(process, "versions", { value: { ...process.versions, node: "${version}" } })`
  return spawnSync(
    process.execPath,
    [
      "--conditions=@coterie/source",
      `--import=data:text/javascript,${encodeURIComponent(pretend)}`,
      "src/bin.ts",
      "--version"
    ],
    { cwd: root, encoding: "utf8" }
  )
}

describe("coterie", () => {
  it("says in one sentence which Node it needs, the version that the package states", () => {
    const { engines } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as {
      engines: { node: string }
    }
    const needed = engines.node.replace(">=", "")
    const { status, stderr, stdout } = runAs("22.9.0")
    assert.deepStrictEqual(
      [status, stdout, stderr],
      [1, "", `coterie: needs Node ${needed} or later, and this is 22.9.0\n`]
    )
    assert.strictEqual(runAs(`${needed}.0`).status, 0)
  })

  it("links nothing before that which an old Node does not have", () => {
    const source = readFileSync(join(root, "src/bin.ts"), "utf8")
    assert.notMatch(source, /^import /m)
    assert.notMatch(source, /\bawait import\b/, "a syntax error at the top of a file before Node 14.8")
  })
})
