/**
 * An export is a promise, so each one shows in the diff. After adding one on purpose: `npx vitest run tools/repository/test/exports.test.ts -u`.
 * A line that disappears breaks users: keep the path with an exact key in package.json, or the name as a deprecated alias.
 */
import { assert, describe, expect, it } from "vitest"

import { entryPoints, exportedNames, publicExports } from "../src/publicExports.ts"
import { repositoryFiles } from "../src/Sources.ts"

const files = repositoryFiles()
const packages = files.flatMap((path) => /^packages\/([^/]+)\/package\.json$/.exec(path)?.[1] ?? [])
const source = (path: string) => ({ "@coterie/source": path })

describe("what users can import", () => {
  it.each(packages)("from %s is what testdata/exports lists", async (name) => {
    const lines = publicExports(`packages/${name}`, files)
    await expect(`${lines.join("\n")}\n`).toMatchFileSnapshot(`testdata/exports/${name}.txt`)
  })

  it("includes each file under a pattern, unless an exact key moves or hides it", () => {
    const exports = {
      "./core/old": source("./src/new.ts"),
      "./core/*": source("./src/core/*.ts"),
      "./core/hidden": null,
      "./package.json": "./package.json"
    }
    const sources = ["./src/core/a/b.ts", "./src/core/hidden.ts", "./src/core/old.ts", "./src/private.ts"]
    assert.deepStrictEqual(Object.fromEntries(entryPoints(exports, sources)), {
      "./core/old": "./src/new.ts",
      "./core/a/b": "./src/core/a/b.ts"
    })
  })

  it("includes declarations, types and renamed re-exports", () => {
    const text = [
      "export const a = 1",
      "export type a = number",
      "const hidden = 2",
      'export type { B } from "./b.ts"',
      'export {\n  /** @deprecated Use d, or e. */\n  type C,\n  x as d\n} from "./c.ts"'
    ].join("\n")
    assert.deepStrictEqual(exportedNames(text), ["a", "B", "C", "d"])
    assert.throws(() => exportedNames("export const { a } = b"), /cannot read the names/)
  })
})
