import { assert, it } from "@effect/vitest"

import { expiredAmong } from "../../../src/features/processHost/backups/core/retention.ts"

const file = (takenAt, more = {}) => ({ name: `at ${takenAt}`, id: "a", takenAt, keepMillis: 10, ...more })

it.each([
  ["the newest file of each id stays", [file(1), file(2), file(3, { id: "b" })], [], ["at 1"]],
  [
    "a newer file elsewhere replaces only an expired one",
    [file(1), file(95, { id: "b" })],
    ["at 1", "at 95"],
    ["at 1"]
  ],
  ["the time counts from the id's end", [file(1, { endedAt: 95 }), file(2, { id: "b", endedAt: 80 })], [], ["at 2"]],
  ["a suspect file replaces none", [file(1), file(95, { isSuspect: true })], [], []],
  ["a file that was once in the future replaces none", [file(1), file(95, { isMisdated: true })], [], []],
  ["an id's only file stays, even if it is suspect", [file(1, { isSuspect: true })], [], []],
  ["a file from the future replaces none", [file(1), file(200)], [], []]
])("%s", (_, files, superseded, expected) =>
  assert.deepStrictEqual(
    expiredAmong(files, new Set(superseded), 100).map(({ name }) => name),
    expected
  )
)
