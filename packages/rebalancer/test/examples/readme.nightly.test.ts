/** The README's entity in real processes, which share its SQLite files. */
import { execFile } from "node:child_process"
import { readFileSync } from "node:fs"
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { promisify } from "node:util"

import { expect, it, onTestFinished } from "vitest"

const root = join(import.meta.dirname, "../../../..")

it("the README's entity keeps its count across restarts, and beside other processes", async () => {
  const [, source] = /^```ts\n(import \{ EntityState[^]*?)^```/m.exec(readFileSync(join(root, "README.md"), "utf8"))
  // Inside the checkout, so that the packages are found by their names.
  await mkdir(join(root, ".cache"), { recursive: true })
  const cwd = await mkdtemp(join(root, ".cache/readme-"))
  onTestFinished(() => rm(cwd, { recursive: true }))
  await writeFile(join(cwd, "program.ts"), source)
  const run = async () => {
    const { stdout } = await promisify(execFile)(process.execPath, ["--conditions=@coterie/source", "program.ts"], {
      cwd
    })
    return Number(stdout.trim().split("\n").at(-1))
  }
  expect([await run(), await run()]).toEqual([5, 10])
  expect(new Set(await Promise.all([run(), run(), run()]))).toEqual(new Set([15, 20, 25]))
}, 300_000)
