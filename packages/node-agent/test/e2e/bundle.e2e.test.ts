import { globSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"

import { assert, it } from "@effect/vitest"

import { program } from "./program.ts"

// Any use of such a module as a value, as in `const { Int } = Schema`, makes every command load all of it.
it("the bundle has only the used parts of Effect's largest modules", () => {
  const chunks = globSync(join(dirname(program), "program/*.js"))
  assert.isNotEmpty(chunks)
  const whole = chunks.flatMap((file) => readFileSync(file, "utf8").match(/\b(Effect|Schema|Stream)_exports\b/) ?? [])
  assert.deepStrictEqual(whole, [])
})
