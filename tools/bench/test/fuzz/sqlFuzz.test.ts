import { assert, it } from "vitest"

import { fuzzSqlFraming, fuzzSqlParser } from "../../src/fuzz/sqlFuzz.ts"

it.each([
  ["sql-parser", fuzzSqlParser],
  ["sql-framing", fuzzSqlFraming]
])("%s keeps its promises for 10,000 random and damaged inputs", (target, fuzz) => {
  const seed = Math.floor(Math.random() * 2 ** 32)
  const { decoded, failure, packets } = fuzz({ packets: 10_000, seed })
  assert.isUndefined(
    failure,
    `replay with: npm run fuzz -- ${target} --packets ${packets} --seed ${seed}\n${failure?.detail}`
  )
  assert.isAbove(decoded, 2000, "enough of them are valid")
  assert.isBelow(decoded, 8000, "enough of them are not")
})
