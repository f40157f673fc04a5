/**
 * Runs the pages' programs from the sources, for a quick check of a page. CI leaves this file out: `packages:try`
 * compiles and runs them all.
 */
import { mkdirSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { afterAll, assert, beforeAll, describe, it } from "vitest"

import { examplesOf, pages, runExample } from "../src/pageExamples.ts"
import { root } from "../src/Sources.ts"

/**
 * Inside the checkout, so that the packages are found by their names; each program has a folder of its own for the
 * files that it writes.
 */
const folder = join(root, ".cache/page-examples")
const examples = pages()
  .flatMap(examplesOf)
  .map(({ name, source }) => ({ name, source, home: join(folder, name.replace(/[^\w]+/g, "-")) }))

describe("the pages' programs", () => {
  beforeAll(() => {
    rmSync(folder, { recursive: true, force: true })
    for (const { home, source } of examples) {
      mkdirSync(home, { recursive: true })
      writeFileSync(join(home, "program.ts"), source)
    }
  })
  afterAll(() => rmSync(folder, { recursive: true, force: true }))

  it.concurrent.each(examples)("$name runs and prints what it shows", { timeout: 180_000 }, async (example) => {
    const stdout = await runExample(
      example,
      [process.execPath, "--conditions=@coterie/source", "program.ts"],
      example.home
    )
    assert.notStrictEqual(stdout.trim(), "")
  })
})
