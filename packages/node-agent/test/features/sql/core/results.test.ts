import { assert, describe, it } from "vitest"

import { csvLinesOf, jsonLineOf } from "../../../../src/features/sql/core/results.ts"

const result = (typeId: number, ...values: ReadonlyArray<string | null>) => ({
  command: "SELECT",
  columns: [{ name: "=a", typeId }],
  rows: values.map((value) => [value]),
  copied: ""
})

describe("results", () => {
  it("in CSV keep what a spreadsheet would run as text, and numbers as numbers", () => {
    assert.deepStrictEqual(csvLinesOf(result(25, "=1", "+1", "-1", "@a", " =1", "\t1", 'a;="b"', "", null)), [
      "'=a",
      "'=1",
      "'+1",
      "'-1",
      "'@a",
      "' =1",
      `"'\t1"`,
      '"a;=""b"""',
      '""',
      ""
    ])
    assert.deepStrictEqual(csvLinesOf(result(701, "-1.5", "-Infinity")).slice(1), ["-1.5", "'-Infinity"])
  })

  it("in JSON have their types, and all digits", () => {
    const values = [
      [1700, "12345678901234567890.5", "12345678901234567890.5"],
      [701, "NaN", '"NaN"'],
      [114, '{"a":\n1}', '{"a": 1}'],
      [1184, "2026-01-02 03:04:05.6+00", '"2026-01-02T03:04:05.6+00:00"'],
      [1009, '{a,"b,\\"",NULL,"NULL"}', '["a","b,\\"",null,"NULL"]'],
      [1009, "{}", "[]"]
    ] as const
    for (const [typeId, text, json] of values)
      assert.include(jsonLineOf(result(typeId, text)), `"rows":[{"=a":${json}}]`)
  })
})
