/** A mistake in a changeset, or in the ranges between the packages, would show only at a release. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { assert, describe, it, onTestFinished } from "vitest"

import { packageFolders, readPackage } from "../src/release/Packages.ts"
import { read, repositoryFiles, root } from "../src/Sources.ts"
import { run } from "../src/UserFolder.ts"

const files = repositoryFiles()

const changeset = (folder, bump, text) => `---\n"@coterie/${folder}": ${bump}\n---\n\n${text}\n`

const isWellFormed = (source) => {
  const bump = `["']@coterie/(?:${packageFolders.join("|")})["']: (?:patch|minor|major)\\n`
  const [, text = ""] = new RegExp(`^---\\n(?:${bump})+---\\n\\n(.{1,240})\\n$`).exec(source) ?? []
  return /^((?![.!?] ).)+\.$/.test(text.replaceAll(/`[^`]*`/g, "code"))
}

describe("a changeset", () => {
  it("names published packages and their bumps, and is one sentence of at most 240 characters", () => {
    assert.deepStrictEqual(
      files.filter((path) => /^\.changeset\/.*\.md$/.test(path) && !isWellFormed(read(path))),
      []
    )
  })

  it.each([
    ["`lead` works with Valkey 9.1 and `a ? b : c`.", true],
    ["`lead` stops. It used to hang.", false],
    ["Fixes:\n- one.", false],
    ["fix lead", false],
    [`${"word, ".repeat(40)}end.`, false]
  ])("with the text %j is accepted: %s", (text, expected) => {
    assert.strictEqual(isWellFormed(changeset("election", "patch", text)), expected)
  })
})

/** Runs `changeset version` on a copy of the manifests, and returns the packages whose versions it changes. */
const releasedBy = (folder, bump) => {
  const copy = mkdtempSync(join(tmpdir(), "coterie-changesets-"))
  onTestFinished(() => rmSync(copy, { recursive: true }))
  const needed = /^((packages|tools)\/[^/]+\/)?package(-lock)?\.json$|^\.changeset\/changelog\.js$/
  for (const path of files.filter((one) => needed.test(one))) cpSync(join(root, path), join(copy, path))
  const config = { ...JSON.parse(read(".changeset/config.json")), format: false }
  writeFileSync(join(copy, ".changeset/config.json"), JSON.stringify(config))
  writeFileSync(join(copy, ".changeset/change.md"), changeset(folder, bump, "It works."))
  run(process.execPath, [join(root, "node_modules/.bin/changeset"), "version"], copy)
  const versionOf = (one) => JSON.parse(readFileSync(join(copy, "packages", one, "package.json"), "utf8")).version
  return packageFolders.filter((one) => versionOf(one) !== readPackage(one).version)
}

describe("a release", () => {
  it.each(packageFolders)("of a fix in %s includes only the agent besides, whose program bundles it", (folder) => {
    assert.deepStrictEqual(releasedBy(folder, "patch"), [...new Set([folder, "node-agent"])])
  })

  it("of a breaking change includes the packages above it", () => {
    assert.deepStrictEqual(releasedBy("election", "major"), ["election", "locality", "rebalancer", "node-agent"])
  })

  it("has given each package a changelog entry, and the chart the agent's version", () => {
    // The changelogs start at 2.0.
    const released = packageFolders.map(readPackage).filter(({ version }) => !version.startsWith("1."))
    for (const { folder, version } of released)
      assert.include(read(`packages/${folder}/CHANGELOG.md`), `\n## ${version}\n`)
    const { version } = readPackage("node-agent")
    assert.include(read("deploy/helm/coterie/Chart.yaml"), `\nversion: ${version}\nappVersion: ${version}\n`)
  })
})
