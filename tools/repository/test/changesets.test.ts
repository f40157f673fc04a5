/** A mistake in a changeset would show only at the release. */
import { assert, it } from "vitest"

import { read, repositoryFiles } from "../src/Sources.ts"

it("every changeset names published packages and their bumps, and has a text", () => {
  const bump = '"@coterie/(membership|election|locality|rebalancer|node-agent)": (patch|minor|major)\\n'
  const changesets = repositoryFiles().filter((path) => /^\.changeset\/.*\.md$/.test(path))
  assert.deepStrictEqual(
    changesets.filter((path) => !new RegExp(`^---\\n(${bump})+---\\n\\n\\S`).test(read(path))),
    []
  )
})
