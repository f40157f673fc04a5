/** The page on the lease protocols names code and tests, which must keep those names. */
import { join } from "node:path"

import { assert, it } from "vitest"

import { read } from "../src/Sources.ts"

const readBeside = (path: string) => read(join("packages/election", path))

const page = readBeside("PROTOCOL.md")

it("each rule's code is in the file that the page links to", () => {
  const links = [...page.matchAll(/\[`(\w+)`\]\((.+?)\)/g)]
  assert.isNotEmpty(links)
  for (const [, name, path] of links) assert.match(readBeside(path), new RegExp(`(const|class) ${name}\\b`), path)
})

it("each quoted test exists", () => {
  const tests = [...page.matchAll(/\((\S+\.test\.ts)\)/g)].map(([, path]) => readBeside(path)).join()
  const titles = [...page.matchAll(/\| "(.+?)"/g)].map(([, title]) => title)
  assert.isNotEmpty(titles)
  assert.deepStrictEqual(
    titles.filter((title) => !tests.includes(title)),
    []
  )
})
