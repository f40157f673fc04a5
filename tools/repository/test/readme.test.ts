/** Every link of the pages leads somewhere, and their lists are complete. */
import { assert, describe, it } from "vitest"

import { pages } from "../src/pageExamples.ts"
import { read, repositoryFiles } from "../src/Sources.ts"

/** The anchors of a page's headings, as code hosts write them. */
const anchorsOf = (page: string): ReadonlySet<string> =>
  new Set(
    [...read(page).matchAll(/^#+ (.+)$/gm)].map((match) =>
      (match[1] ?? "")
        .toLowerCase()
        .replace(/[^\w\- ]/g, "")
        .replaceAll(" ", "-")
    )
  )

describe("the pages' links", () => {
  const files = repositoryFiles()
  const exists = (path: string): boolean =>
    files.includes(path) || files.some((file) => file.startsWith(`${path.replace(/\/$/, "")}/`))

  const broken = (page: string, link: string): boolean => {
    const [path = "", anchor] = link.split("#")
    const target = path === "" ? page : new URL(path, `file:///${page}`).pathname.slice(1)
    return !exists(target) || (anchor !== undefined && !anchorsOf(target).has(anchor))
  }

  it("lead to files and headings that exist", () => {
    const found = files
      .filter((path) => path.endsWith(".md"))
      .flatMap((page) =>
        [...read(page).matchAll(/\]\((?!https?:)([^)\s]+)/g)]
          .map((match) => match[1] ?? "")
          .filter((link) => broken(page, link))
          .map((link) => `${page}: ${link}`)
      )
    assert.deepStrictEqual(found, [])
  })

  it("reach every page of the manual from its index", () => {
    const index = read("docs/README.md")
    const missing = files
      .flatMap((path) => /^docs\/(.+\.md)$/.exec(path)?.[1] ?? [])
      .filter((path) => path !== "README.md" && !index.includes(`(${path})`))
    assert.deepStrictEqual(missing, [])
  })
})

describe("the pages", () => {
  it("say only in the root README how to install from a clone", () => {
    const installing = pages().filter((page) => /git\+file:|npm pack /.test(read(page)))
    assert.deepStrictEqual(installing, ["README.md"])
  })

  it("list every built-in feature for custom agents", () => {
    const features = repositoryFiles().flatMap(
      (path) => /features\/(\w+)\/feature\.ts$/.exec(path)?.[1] ?? []
    )
    const page = read("docs/reference/features.md")
    assert.deepStrictEqual(
      features.filter((name) => !page.includes(`| \`${name}\` `)),
      []
    )
  })
})
