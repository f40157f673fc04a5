import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"

import { build } from "rolldown"
import { assert, describe, expect, it, onTestFinished } from "vitest"

import { makeNotices } from "../../page/notices.ts"

const installed = (name, own) =>
  Object.entries({
    "package.json": JSON.stringify({ name, version: "1.2.3" }),
    "index.js": "f()",
    ...own
  }).map(([file, text]) => [`node_modules/${name}/${file}`, text])

/** Bundles a program that imports the package `@a/used`, which has these files, and returns the notices. */
const noticesWith = async (files) => {
  const folder = mkdtempSync(join(tmpdir(), "coterie-notices-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const all = [
    ["main.js", 'import "@a/used"'],
    ...installed("@a/used", files),
    ...installed("unused", { LICENSE: "no" })
  ]
  for (const [file, text] of all) {
    mkdirSync(dirname(join(folder, file)), { recursive: true })
    writeFileSync(join(folder, file), text)
  }
  const notices = makeNotices()
  await build({ input: join(folder, "main.js"), plugins: [notices.plugin], write: false })
  return notices.text()
}

describe("the notices of a bundle", () => {
  it("have the licence and the notice of each package that it contains, and of no other", async () => {
    const text = await noticesWith({ "LICENSE.md": "the licence", NOTICE: "the notice" })
    assert.match(text, /^=+\n@a\/used 1\.2\.3\n=+\n\nthe licence\nthe notice\n$/)
  })

  it("take a licence from the README if there is no file for it", async () => {
    const text = await noticesWith({ "README.md": "# Usage\n\n## License\n\nCopyright A" })
    assert.match(text, /=\n\n## License\n\nCopyright A\n$/)
  })

  it("take a licence from the top of the bundled sources if the README has none", async () => {
    const text = await noticesWith({ "index.js": "// Copyright A\n//\n// the terms\nf()" })
    assert.match(text, /=\n\nCopyright A\n\nthe terms\n$/)
  })

  it("cannot be written if a package has no licence text", async () => {
    await expect(noticesWith({ "README.md": "## License\n\nMIT" })).rejects.toThrow("has no licence text")
  })
})
