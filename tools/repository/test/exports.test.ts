/**
 * An export is a promise, so each one shows in the diff. After adding one on purpose: `npx vitest run
 * tools/repository/test/exports.test.ts -u`. A line that disappears breaks users: keep the path in package.json or
 * old-paths.json, or the name as a deprecated alias.
 */
import { assert, describe, expect, it } from "vitest"

import { entryPoints, exportedNames, namesByPath, oldPaths, publicExports } from "../src/publicExports.ts"
import { read, repositoryFiles } from "../src/Sources.ts"

const files = repositoryFiles()
const packages = files.flatMap((path) => /^packages\/([^/]+)\/package\.json$/.exec(path)?.[1] ?? [])
const paths = packages.flatMap((name) => Array.from(entryPoints(`packages/${name}`).keys()))

const libraries = packages.filter((name) => name !== "node-agent")
const shown = files.filter((path) => /^(docs\/.*\.md|examples\/.*|(packages\/[^/]+\/)?README\.md)$/.test(path))

/**
 * The manual without the API reference, which is derived from `internalExports`, and with each path of a family such as
 * `engine/{rqlite,etcd,nats}` written out.
 */
const manual = shown
  .filter((path) => !path.startsWith("docs/api/"))
  .map(read)
  .join("\n")
  .replace(/(@coterie\/[\w/-]+)\{([\w,]+)\}/g, (_, start, ends) => start + ends.replaceAll(",", ` ${start}`))

/** These paths are for users, even where the manual names only their exports. */
const forUsers = /^\.\/(testing|openReads)$/

/** Earlier releases exported every file in these folders. */
const closedPaths = /@coterie\/[\w-]+\/(?:core|lead)\//g

describe("what users can import", () => {
  it.each(packages)("from %s is what testdata/exports lists", async (name) => {
    const lines = publicExports(`packages/${name}`)
    await expect(`${lines.join("\n")}\n`).toMatchFileSnapshot(`testdata/exports/${name}.txt`)
  })

  it.each(packages)("from %s is listed path by path, so that no file becomes public by its place", (name) => {
    const { exports } = JSON.parse(read(`packages/${name}/package.json`))
    const patterns = Object.fromEntries(Object.entries(exports).filter(([path]) => path.includes("*")))
    const ofLibraries = { "./-/*": { "@coterie/source": "./*" }, "./*": "./dist/old/*.js" }
    assert.deepStrictEqual(patterns, name === "node-agent" ? {} : ofLibraries)
  })

  it("is all that one package imports from another, because only the tools can import a source", () => {
    const sources = files.filter((path) => /^(examples|packages\/[^/]+\/(src|page))\//.test(path))
    assert.deepStrictEqual(
      sources.filter((path) => /"@coterie\/[\w-]+\/-\//.test(read(path))),
      []
    )
  })

  it("gains no path under core/ or lead/", () => {
    const kept = Object.groupBy(
      paths.flatMap((path) => path.match(closedPaths) ?? []),
      String
    )
    // These numbers never change. A new module gets a path outside these folders, or a line in index.ts.
    assert.deepStrictEqual(Object.fromEntries(Object.entries(kept).map(([folder, found]) => [folder, found.length])), {
      "@coterie/election/core/": 37,
      "@coterie/election/lead/": 8,
      "@coterie/locality/core/": 52,
      "@coterie/membership/core/": 66,
      "@coterie/rebalancer/core/": 91
    })
  })

  it.each(libraries)("from an old path of %s is neither less nor more than old-paths.json says", (name) => {
    const offered = namesByPath(`packages/${name}`)
    for (const [path, { names, source }] of oldPaths(`packages/${name}`)) {
      assert.includeMembers(exportedNames(read(`packages/${name}/${source}`)), names, `${path} has lost a name`)
      assert.sameMembers(
        offered.get(`@coterie/${name}/${path}`),
        names,
        `${path} must not grow: export the new name from another file`
      )
    }
  })

  it.each(libraries)("from %s is named in the manual, or else listed under internalExports", (name) => {
    const { exports, internalExports } = JSON.parse(read(`packages/${name}/package.json`))
    const unnamed = Object.keys(exports).filter(
      (path) =>
        !/^\.$|\*|\.json$/.test(path) &&
        !forUsers.test(path) &&
        !new RegExp(`@coterie/${name}${path.slice(1)}(?![\\w/])`).test(manual)
    )
    assert.sameMembers(internalExports, unnamed)
  })

  it.each(packages)("from %s is in the API reference with a summary, apart from old and internal paths", (name) => {
    const { exports, internalExports = [] } = JSON.parse(read(`packages/${name}/package.json`))
    const expected = publicExports(`packages/${name}`).filter((line) => {
      const subpath = line.split(" ")[0].replace(`@coterie/${name}`, ".")
      return subpath in exports && !internalExports.includes(subpath)
    })
    const rows = Array.from(read(`docs/api/${name}.md`).matchAll(/^\| \[`(\w+)`\].*? \| .+? \| (.+?) \|(.*)\|$/gm))
    const listed = rows.flatMap(([, exported, from]) => from.match(/@[\w/-]+/g).map((path) => `${path} ${exported}`))
    assert.isNotEmpty(expected)
    assert.deepStrictEqual(listed.toSorted(), expected)
    assert.deepStrictEqual(
      rows.flatMap(([row, , , summary]) => (/\S \S.*\. $/.test(summary) ? [] : row)),
      []
    )
  })

  it("needs no such path in the manual, the READMEs and the examples", () => {
    assert.deepStrictEqual(
      shown.filter((path) => read(path).match(closedPaths) !== null),
      []
    )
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
