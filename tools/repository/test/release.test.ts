/** What keeps a wrong release from being published. `npm run release:rehearse` tries a right one. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { assert, describe, it, onTestFinished } from "vitest"

import { requirePublicAddress, withAbsoluteLinks } from "../src/release/address.ts"
import { completeRelease, holdsRelease, releasableCommit } from "../src/release/ReleaseFolder.ts"
import { run } from "../src/UserFolder.ts"

const emptyFolder = () => {
  const folder = mkdtempSync(join(tmpdir(), "coterie-release-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return folder
}

const commitAll = (checkout) => {
  run("git", ["add", "."], checkout)
  run(
    "git",
    ["-c", "user.name=a", "-c", "user.email=a@example.invalid", "commit", "--allow-empty", "-m", "a"],
    checkout
  )
}

describe("a checkout", () => {
  it("is released only without changes and pending changesets", () => {
    const checkout = emptyFolder()
    run("git", ["init"], checkout)
    commitAll(checkout)
    assert.match(releasableCommit(checkout), /^[0-9a-f]{40,}$/)
    mkdirSync(join(checkout, ".changeset"))
    writeFileSync(join(checkout, ".changeset/fix.md"), "")
    assert.throws(() => releasableCommit(checkout), /Commit or remove these changes:\n.*\.changeset/)
    commitAll(checkout)
    assert.throws(() => releasableCommit(checkout), /release:version/)
  })
})

describe("the folder of a release", () => {
  it("counts only when it is complete, unchanged and of this commit", () => {
    const folder = emptyFolder()
    writeFileSync(join(folder, "a.tgz"), "packed")
    assert.isFalse(holdsRelease(folder, "c1"))
    completeRelease(folder, "c1")
    assert.isTrue(holdsRelease(folder, "c1"))
    assert.isFalse(holdsRelease(folder, "c2"))
    writeFileSync(join(folder, "a.tgz"), "changed")
    assert.isFalse(holdsRelease(folder, "c1"))
    rmSync(join(folder, "a.tgz"))
    assert.isFalse(holdsRelease(folder, "c1"))
  })
})

describe("the repository's address", () => {
  const address = "git+https://git.example/us/coterie.git"
  const placeholder = "git+https://example.invalid/coterie.git"

  it("may be the placeholder only for a registry on loopback", () => {
    requirePublicAddress(address, "https://registry.example/")
    requirePublicAddress(placeholder, "http://127.0.0.1:4873/")
    assert.throws(() => requirePublicAddress(placeholder, "https://registry.example/"), /placeholder.*npm pkg set/)
  })

  it.each(["git@git.example:us/coterie.git", "git+https://me:token@git.example/us/coterie.git"])(
    "may not be %s",
    (wrong) => {
      assert.throws(() => requirePublicAddress(wrong, "https://registry.example/"), /no page can link/)
    }
  )

  it("takes the place of a page's relative links", () => {
    const text = "[a](../../examples/a.md#b) [c](PROTOCOL.md) [d](#e) [f](https://other.example/g)"
    const base = "https://git.example/us/coterie/blob/c1"
    assert.strictEqual(
      withAbsoluteLinks({ path: "packages/membership/README.md", text }, address, "c1"),
      `[a](${base}/examples/a.md#b) [c](${base}/packages/membership/PROTOCOL.md) [d](#e) [f](https://other.example/g)`
    )
  })
})
