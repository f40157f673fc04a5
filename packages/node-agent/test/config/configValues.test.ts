import { formatHostPort } from "@coterie/membership/internal/hostPort"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Result, Schema } from "effect"
import { assert as check, integer, property } from "fast-check"

import { AgentUrl, durationBetween, formatDuration, HostPort, httpOrigin } from "../../src/config/configValues.ts"

describe("a duration", () => {
  const schema = durationBetween("0ms", "1d")
  it("is written back as it can be read, in the largest exact unit", async () => {
    await check(
      property(integer({ min: 0, max: 86_400_000 }), (millis) => {
        const written = formatDuration(Duration.millis(millis))
        assert.strictEqual(Duration.toMillis(Schema.decodeSync(schema)(written)), millis)
      })
    )
    assert.deepStrictEqual(
      [0, 1, 1500, 90_000, 120_000, 3_600_000, 86_400_000].map((millis) => formatDuration(Duration.millis(millis))),
      ["0ms", "1ms", "1500ms", "90s", "2m", "1h", "1d"]
    )
  })
  it("may be written in words, as in the libraries", () => {
    assert.deepStrictEqual(
      ["250 millis", "5 seconds", "1.5 minutes", "1 day"].map((text) =>
        Duration.toMillis(Schema.decodeSync(schema)(text))
      ),
      [250, 5000, 90_000, 86_400_000]
    )
    assert.isTrue(Result.isFailure(Schema.decodeResult(schema)("2 days")))
  })
  it("may have a fraction, and no sign or other unit", () => {
    assert.strictEqual(Duration.toMillis(Schema.decodeSync(schema)("1.5s")), 1500)
    for (const wrong of ["", "1", "-1s", "1 s", "1sec", "s", "1s1s", "1e3s", "Infinitys", "²s"])
      assert.isTrue(Result.isFailure(Schema.decodeResult(schema)(wrong)), wrong)
  })
})

describe("an agent's endpoint", () => {
  const read = Schema.decodeResult(AgentUrl)
  it("is a URL, or host:port without a scheme", () => {
    const endpoints = {
      "10.0.0.5:7480": "http://10.0.0.5:7480",
      "localhost:7480": "http://localhost:7480",
      "[::1]:7480": "http://[::1]:7480",
      "https://n1.example": "https://n1.example"
    }
    for (const [text, url] of Object.entries(endpoints)) assert.deepStrictEqual(read(text), Result.succeed(url), text)
  })
  it("is nothing else, and the example has the port of api.ops", () => {
    for (const wrong of ["nonsense", "ftp://a:1", "http://u:p@a:1", "a:70000"]) {
      const result = read(wrong)
      assert.match(Result.isFailure(result) ? result.failure.message : "", /such as 10\.0\.0\.5:7480/, wrong)
    }
  })
})

describe("host:port", () => {
  it("is written back as it was read", () => {
    for (const text of ["127.0.0.1:7480", "[::1]:0", "node-1.example:65535"])
      assert.strictEqual(formatHostPort(Schema.decodeSync(HostPort)(text)), text)
  })
  it("needs brackets around an IPv6 address, and a port", () => {
    for (const wrong of ["::1:80", "host", ":80", "host:", "host:65536", "host:80/x", "a b:80"])
      assert.isTrue(Result.isFailure(Schema.decodeResult(HostPort)(wrong)), wrong)
  })
})

it("an origin has no path and no credentials", () => {
  assert.isTrue(Schema.is(httpOrigin("http://127.0.0.1:4001"))("https://db.example:4001"))
  for (const wrong of ["http://u:p@h", "http://h/x", "http://h?q", "ftp://h", "h:80", "http://"])
    assert.isFalse(Schema.is(httpOrigin("http://127.0.0.1:4001"))(wrong), wrong)
})
