/**
 * Each public export shows in the diff. After adding or removing one on purpose, run `npx vitest run
 * tools/repository/test/exports.test.ts -u`.
 */
import { assert, describe, expect, it } from "vitest"

import { entryPoints, exportedNames, isInternal, publicExports } from "../src/publicExports.ts"
import { read, repositoryFiles } from "../src/Sources.ts"

const files = repositoryFiles()
const packages = files.flatMap((path) => /^packages\/([^/]+)\/package\.json$/.exec(path)?.[1] ?? [])

const libraries = packages.filter((name) => name !== "node-agent")
const shown = files.filter((path) => /^(docs\/.*\.md|examples\/.*|(packages\/[^/]+\/)?README\.md)$/.test(path))

/**
 * The manual without the API reference, which lists every public path, and with each path of a family such as
 * `engine/{rqlite,etcd,nats}` written out.
 */
const manual = shown
  .filter((path) => !path.startsWith("docs/api/"))
  .map(read)
  .join("\n")
  .replace(/(@coterie\/[\w/-]+)\{([\w,]+)\}/g, (_, start, ends) => start + ends.replaceAll(",", ` ${start}`))

/** These paths are for users, even where the manual names only their exports. */
const forUsers = /\/(testing|openReads)$/

const isNamed = (path) => forUsers.test(path) || new RegExp(`${path}(?![\\w/])`).test(manual)

describe("what users can import", () => {
  it.each(packages)("from %s is what testdata/exports lists", async (name) => {
    const lines = publicExports(`packages/${name}`)
    await expect(`${lines.join("\n")}\n`).toMatchFileSnapshot(`testdata/exports/${name}.txt`)
  })

  it.each(packages)("from %s is listed path by path, so that no file becomes public by its place", (name) => {
    const { exports } = JSON.parse(read(`packages/${name}/package.json`))
    const patterns = Object.fromEntries(Object.entries(exports).filter(([path]) => path.includes("*")))
    const ofLibraries = { "./-/*": { "@coterie/source": "./*" } }
    assert.deepStrictEqual(patterns, name === "node-agent" ? {} : ofLibraries)
  })

  it("is all that one package imports from another, because only the tools can import a source", () => {
    const sources = files.filter((path) => /^(examples|packages\/[^/]+\/(src|page))\//.test(path))
    assert.deepStrictEqual(
      sources.filter((path) => /"@coterie\/[\w-]+\/-\//.test(read(path))),
      []
    )
  })

  it.each(libraries)("from %s is named in the manual exactly if its path is not internal", (name) => {
    const paths = [...entryPoints(`packages/${name}`).keys()]
    assert.deepStrictEqual(
      paths.filter(isInternal),
      paths.filter((path) => !isNamed(path))
    )
  })

  it.each(packages)("from %s is in the API reference with a summary", (name) => {
    const expected = publicExports(`packages/${name}`)
    const rows = Array.from(read(`docs/api/${name}.md`).matchAll(/^\| \[`(\w+)`\].*? \| .+? \| (.+?) \|(.*)\|$/gm))
    const listed = rows.flatMap(([, exported, from]) => from.match(/@[\w/-]+/g).map((path) => `${path} ${exported}`))
    assert.isNotEmpty(expected)
    assert.deepStrictEqual(listed.toSorted(), expected)
    assert.deepStrictEqual(
      rows.flatMap(([row, , , summary]) => (/\S \S.*\. $/.test(summary) ? [] : row)),
      []
    )
  })

  it("includes declarations, types and renamed re-exports", () => {
    const text = [
      "export const a = 1",
      "export type a = number",
      "const hidden = 2",
      'export type { B } from "./b.ts"',
      'export {\n  /** Not d, or e. */\n  type C,\n  x as d\n} from "./c.ts"'
    ].join("\n")
    assert.deepStrictEqual(exportedNames(text), ["a", "B", "C", "d"])
    assert.throws(() => exportedNames("export const { a } = b"), /cannot read the names/)
  })
})
