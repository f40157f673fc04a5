import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { assert, it } from "vitest"

import { mistakes } from "../../src/system/mistakes.ts"

const sources = globSync(join(import.meta.dirname, "../../../../packages/*/src/**/*.ts"))

it.for(Object.entries(mistakes))("the code that the mistake %s replaces is still there", ([, { file, right }]) => {
  assert.isTrue(sources.some((path) => path.endsWith(file) && readFileSync(path, "utf8").includes(right)))
})
