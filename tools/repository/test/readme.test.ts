/** Every link of the pages leads somewhere, and their lists are complete. */
import { assert, describe, it } from "vitest"

import { pages } from "../src/pageExamples.ts"
import { read, repositoryFiles } from "../src/Sources.ts"

/** The anchor of a heading, as code hosts write it. */
const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replace(/[^\w\- ]/g, "")
    .replaceAll(" ", "-")

const anchorsOf = (page: string): ReadonlySet<string> =>
  new Set([...read(page).matchAll(/^#+ (.+)$/gm)].map(([, heading = ""]) => anchorOf(heading)))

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

  it("in messages, comments and deployment files lead to pages and headings that exist", () => {
    const found = files
      .filter((path) => /\.(tsx?|html|ya?ml|json|service|txt)$/.test(path))
      .flatMap((path) =>
        [...read(path).matchAll(/(?:"([^"\n]+)" in )?(?<![\w-])(docs\/[\w/-]+\.md(?:#[\w-]+)?)/g)]
          .map(([, heading, link = ""]) => (heading === undefined ? link : `${link}#${anchorOf(heading)}`))
          .filter((link) => broken("README.md", link))
          .map((link) => `${path}: ${link}`)
      )
    assert.deepStrictEqual(found, [])
  })

  it("reach every page of the manual from its index", () => {
    const index = read("docs/README.md")
    const missing = files
      .flatMap((path) => /^docs\/(.+\.md)$/.exec(path)?.[1] ?? [])
      .filter((path) => path !== "README.md" && !index.includes(`(${path})`))
      .filter((path) => !read("docs/api/README.md").includes(`(${path.replace(/^api\//, "")})`))
    assert.deepStrictEqual(missing, [])
  })
})

/** A page without its generated part. */
const written = (page: string): string => read(page).split("<!-- The rest of this page is generated")[0] ?? ""

describe("the pages", () => {
  it("say only in the root README how to install from a clone", () => {
    const installing = pages().filter((page) => /git\+file:|npm pack /.test(read(page)))
    assert.deepStrictEqual(installing, ["README.md"])
  })

  it("tell of earlier releases only in the guide to upgrading", () => {
    const telling = pages().filter((page) => /earlier release|(in|from|of) 0\.1\b(?! m?s)/i.test(written(page)))
    assert.deepStrictEqual(
      telling.filter((page) => !page.startsWith("docs/upgrading")),
      []
    )
  })

  it("list every built-in feature for custom agents", () => {
    const features = repositoryFiles().flatMap((path) => /features\/(\w+)\/feature\.ts$/.exec(path)?.[1] ?? [])
    const page = read("docs/reference/features.md")
    assert.deepStrictEqual(
      features.filter((name) => !page.includes(`| \`${name}\` `)),
      []
    )
  })
})
