import { assert, it } from "@effect/vitest"

import { hideValues } from "../../src/core/hideValues.ts"

it.each([
  ["an escaped value", [String.raw`--a=se\cr"et`], String.raw`bad "se\\cr\"et"`, 'bad "***"'],
  ["a value that contains another", ["--a=info", "--b=secret@info"], "bad secret@info", "bad ***"],
  ["one item of a list", ["--a=jwt,key=secret,ttl=5m"], "open secret: no such file", "open ***: no such file"],
  ["the password of a URL", ["--a=tcp://me:secret@db"], "bad port :secret", "bad port :***"],
  ["a quoted part", ["--a=5secret"], 'unknown unit "secret"', 'unknown unit "***"'],
  ["a short value in quotes or at its flag", ["--a=no"], 'no such "no" in --a=no', 'no such "***" in --a=***'],
  [
    "Go's own escapes",
    ["--a=x\u0001y"],
    String.raw`invalid value "x\x01y" for flag -a`,
    'invalid value "***" for flag -a'
  ],
  ["nothing for flags without values", ["--quiet", "--a="], "unknown flag --quiet", "unknown flag --quiet"]
])("hides %s", (_, flags, output, shown) => {
  assert.strictEqual(hideValues(output, flags), shown)
})
