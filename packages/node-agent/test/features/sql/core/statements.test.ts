import * as fc from "fast-check"
import { assert, describe, it } from "vitest"

import { rewrite } from "../../../../src/features/sql/core/rewrite.ts"
import { cutScript } from "../../../../src/features/sql/core/script.ts"
import { parseStatements } from "../../../../src/features/sql/core/statements.ts"
import { identifier, literal } from "../../../../src/features/sql/core/tokens.ts"

const parse = (text: string) => {
  const parsed = parseStatements(text)
  return "code" in parsed ? parsed : parsed.map(({ statement }) => statement)
}

const examples = [
  ["SHOW RANGES", { _tag: "ShowRanges" }],
  ["SHOW ROUTING FOR $1", { _tag: "ShowRouting", key: "$1" }],
  ["SHOW SCHEMA VERSION", { _tag: "ShowSchemaVersion" }],
  ["DRAIN NODE IF EXISTS N1", { _tag: "Drain", node: "'n1'", ifExists: true }],
  ["UNDRAIN NODE '1'", { _tag: "Undrain", node: "'1'", ifExists: false }],
  [
    "PIN GROUP IF NOT EXISTS $1 TO NODE $2",
    { _tag: "Pin", pinned: { kind: "group", group: "$1" }, node: "$2", ifNotExists: true }
  ],
  ["PIN SLOT 5 TO n1", { _tag: "Pin", pinned: { kind: "slot", slot: "5" }, node: "'n1'", ifNotExists: false }],
  [
    "UNPIN SHARD IF EXISTS 3 OF rooms",
    { _tag: "Unpin", pinned: { kind: "shard", shard: "3", space: "'rooms'" }, ifExists: true }
  ],
  ["PAUSE IF NOT EXISTS FOR INTERVAL '1'", { _tag: "Pause", duration: "'1'", ifNotExists: true }],
  ["RESUME", { _tag: "Resume" }],
  ["SET LOCAL coterie.read_consistency TO Strong", { _tag: "Set", name: "coterie.read_consistency", value: "strong" }]
] as const

const gap = fc.constantFrom(" ", "\n\t", "/* ; /* ' */ */", " -- ;'\n")
const hardText = fc.string({
  unit: fc.constantFrom("'", '"', ";", "--", "/*", "*/", "$$", "\\", "\n", "a", "😀"),
  minLength: 1
})

describe("the console's statements", () => {
  it("mean the same in any letter case, with any comments, and among other statements", async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.constantFrom(...examples)),
        fc.iterator(gap, { minLength: Infinity }),
        fc.iterator(fc.boolean(), { minLength: Infinity }),
        (chosen, gaps, cases) => {
          const text = chosen
            .map(
              ([source]) =>
                `${source.replaceAll(/\w/g, (letter) => (cases.next().value === true ? letter.toLowerCase() : letter.toUpperCase()))}; SELECT 'RESUME;' ;`
            )
            .join("")
            .replaceAll(" ", () => String(gaps.next().value))
          assert.deepStrictEqual(
            parse(text),
            chosen.map(([, statement]) => statement)
          )
        }
      )
    )
  })

  it("keep any name a name, in every kind of quotes", async () => {
    await fc.assert(
      fc.property(hardText, (name) => {
        const escaped = `E'${name.replaceAll(/['\\]/g, "\\$&")}'`
        const forms = [
          [literal(name)],
          [escaped],
          [`$n$${name}$n$`],
          [identifier(name), literal(name)],
          [`U&${literal(name)}`],
          [`u&${identifier(name)}`, `U&${literal(name)}`],
          [`${literal(name)}\n${literal(name)}`]
        ]
        for (const [written, node = written] of forms)
          assert.deepStrictEqual(parse(`DRAIN NODE ${written}; RESUME`), [
            { _tag: "Drain", node, ifExists: false },
            { _tag: "Resume" }
          ])
      })
    )
  })

  it.each([
    ["'0 days 300.000000 seconds'::interval"],
    ["('3'::int4)"],
    ["$1::VARCHAR"],
    ["$1 :: character varying (20)", "$1::character varying(20)"],
    ['(($1)::pg_catalog."text")::text'],
    ["cast($1 as double precision)", "CAST($1 AS double precision)"],
    [" -1", "(-1)"],
    ["3.0"],
    ["null", "NULL"],
    ["(NULL)"]
  ])("take the value %s as a driver writes it", (written, value = written) =>
    assert.deepStrictEqual(parse(`PIN SHARD ${written} OF ${written} TO ${written}; SHOW ROUTING ${written}`), [
      {
        _tag: "Pin",
        pinned: { kind: "shard", shard: value, space: value },
        node: value,
        ifNotExists: false
      },
      { _tag: "ShowRouting", key: value }
    ])
  )

  it("take no expression as a value", () => {
    for (const value of ["(SELECT 1)", "'a' || 'b'", "('a'", "'a'::", "-'a'", "10.0.0.1:6379", "(".repeat(100_000)])
      assert.include(parse(`DRAIN NODE ${value}`), { code: "42601" }, value.slice(0, 20))
  })

  it("get a syntax error at the end when they are cut short", () => {
    const complete = new Set(["SHOW", "PAUSE", "PAUSE IF NOT EXISTS", "SET", "SET LOCAL"])
    assert.include(parse("DRAIN"), { message: "syntax error at end of input: expected NODE" })
    for (const [source] of examples) {
      const words = source.split(" ")
      for (const text of words.slice(1).map((_, count) => words.slice(0, count + 1).join(" ")))
        if (!complete.has(text))
          assert.include(parse(`SELECT '😀';${text}`), { code: "42601", position: 12 + text.length }, text)
    }
  })

  it("say what was expected, and where", () => {
    const errors = {
      "DRAIN 'n1'": [7, `syntax error at or near "'n1'": expected NODE`],
      "PIN SHARD 3 TO n1": [13, `syntax error at or near "TO": expected OF`],
      "RESUME now": [8, `syntax error at or near "now": expected the end of the statement`],
      "DRAIN NODE 'n1": [12, `syntax error at or near "'n1": the quote or comment is not closed`]
    }
    for (const [text, [position, message]] of Object.entries(errors))
      assert.deepStrictEqual(parse(text), { code: "42601", message, position })
  })

  it("leave PostgreSQL's own alone", () => {
    assert.deepStrictEqual(
      parse(
        `SHOW ALL; SET TIME ZONE 'UTC'; SELECT drain FROM "pause"; COPY (TABLE t) TO STDOUT; PREPARE transaction AS SELECT 1`
      ),
      []
    )
  })
})

const positionIn = (whole: string) => Array.from(whole.slice(0, whole.indexOf("wrong"))).length + 1

const codeOf = (text: string) => {
  const rewritten = rewrite(text, () => undefined)
  return "code" in rewritten ? rewritten.code : undefined
}

describe("a rewritten query", () => {
  it("has its errors point into the client's text", () => {
    const text = "PAUSE; SELECT '😀', wrong; RESUME"
    const rewritten = rewrite(text, () => undefined)
    if ("code" in rewritten) return assert.fail(rewritten.message)
    assert.strictEqual(rewritten.originalPosition(positionIn(rewritten.text)), positionIn(text))
    assert.strictEqual(rewritten.originalPosition(20), 1)
  })

  it("is refused for an encoding that needs a conversion", () => {
    for (const text of ["SET NAMES 'LATIN1'", "set client_encoding to win1252"])
      assert.strictEqual(codeOf(text), "0A000", text)
    for (const value of ["'utf-8'", "UNICODE", "'SQL_ASCII'", "DEFAULT"])
      for (const text of [`SET client_encoding=${value}`, `SET NAMES ${value}`]) assert.isUndefined(codeOf(text), text)
  })

  it("is refused for a misspelt setting", () => {
    assert.include(
      rewrite("SET coterie.read_consistancy = strong", () => undefined),
      { code: "42704" }
    )
  })
})

describe("a script", () => {
  it("is cut at the semicolons that end statements, with the line of each", () => {
    assert.deepStrictEqual(cutScript({ text: "-- a;\nSELECT ';\n';\n\nRESUME; PAUSE\n", line: 1 }), {
      complete: [
        { text: "SELECT ';\n';", line: 2 },
        { text: "RESUME;", line: 5 }
      ],
      rest: { text: "PAUSE\n", line: 5 }
    })
  })
})
