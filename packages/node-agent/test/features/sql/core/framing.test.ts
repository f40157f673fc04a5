import * as fc from "fast-check"
import { assert, describe, it } from "vitest"

import { encodeMessages, int32, makeFramer } from "../../../../src/features/sql/core/framing.ts"
import { openingOf, stringsMessage } from "../../../../src/features/sql/core/messages.ts"

const expected = { types: "QP", bytesMax: 100 }
const message = fc.record({
  type: fc.constantFrom("Q", "P"),
  body: fc.uint8Array({ maxLength: 100 }).map((bytes) => Buffer.from(bytes))
})

describe("the listener's framing", () => {
  it("finds the same messages however the bytes are cut", async () => {
    await fc.assert(
      fc.property(
        fc.array(message),
        fc.iterator(fc.integer({ min: 1, max: 40 }), { minLength: Infinity }),
        (sent, sizes) => {
          const bytes = encodeMessages(sent)
          const framer = makeFramer()
          const found = []
          for (let at = 0; at < bytes.length;) {
            framer.push(bytes.subarray(at, (at += Number(sizes.next().value))))
            for (let next = framer.next(expected); next !== undefined; next = framer.next(expected)) found.push(next)
          }
          assert.deepEqual(
            found,
            sent.map(({ body, type }) => ({ type, body }))
          )
        }
      )
    )
  })

  it("refuses a wrong header before any of its body has come", () => {
    const headers = [
      ["Q", 105, "54000"],
      ["Q", 2 ** 32 - 1, "54000"],
      ["Q", 3, "08P01"],
      ["F", 4, "08P01"]
    ] as const
    for (const [type, length, code] of headers) {
      const framer = makeFramer()
      framer.push(Buffer.concat([Buffer.from(type), int32(length)]))
      assert.include(framer.next(expected), { code })
    }
  })

  it("takes a startup's settings, and offers version 3.0 to a newer client", () => {
    const parameters = stringsMessage(
      "",
      "user",
      "a",
      "TimeZone",
      "CET",
      "options",
      "-c a.b=c\\ d --e-f=g",
      "_pq_.x",
      "",
      ""
    )
    const opening = openingOf({ type: "", body: Buffer.concat([int32(0x3_00_02), parameters.body]) })
    assert.deepStrictEqual(opening, {
      _tag: "Startup",
      settings: new Map([
        ["a.b", "c d"],
        ["e_f", "g"],
        ["timezone", "CET"]
      ]),
      negotiation: [{ type: "v", body: Buffer.concat([int32(0x3_00_00), int32(1), Buffer.from("_pq_.x\0")]) }]
    })
  })
})
