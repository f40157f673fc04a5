import { Effect } from "effect"
import { assert, describe, it } from "vitest"

import { Unauthorized } from "../../../src/ConsensusGroups.ts"
import { readRedisUrl } from "../../../src/stores/redis/redisUrl.ts"
import { makeWitnesses } from "../../../src/stores/redis/redisWitnesses.ts"

describe("the URL of a store in Redis", () => {
  it("names servers, a login and a database", () => {
    const { addresses, login, tls } = readRedisUrl("valkey://app:p%2F@ss@a,[::1]:7000/3")
    assert.deepStrictEqual(addresses, ["a:6379", "::1:7000"])
    assert.deepStrictEqual(login, { username: "app", password: "p/@ss", db: 3 })
    assert.isUndefined(tls)
  })

  it("names Sentinels, which have a port and a login of their own", () => {
    const { addresses, login, sentinel } = readRedisUrl("redis://:one@a,b?sentinel=main&sentinelPassword=t+o")
    assert.deepStrictEqual(addresses, ["a:26379", "b:26379"])
    assert.deepStrictEqual([login.password, sentinel], ["one", { name: "main", login: { password: "t+o" } }])
  })

  it("may choose the IP version", () => {
    const families = ["", "?family=0", "?family=6"].map((query) => readRedisUrl(`redis://host${query}`).family)
    assert.deepStrictEqual(families, [0, 0, 6])
  })

  it.each([
    ["redis://:s3cr3t/x@host", /must look like/],
    ["redis://:s3cr3t%@host", /must look like/],
    ["redis:host", /must look like/],
    ["redis://:s3cr3t@host:0", /port from 1/],
    ["redis://host?s3cr3t", /unknown parameter; it may have sentinel/],
    ["redis://:s3cr3t@host?family=IPv6", /family of 4, 6, or 0/],
    ["redis://host?caFile=ca.pem", /must begin with rediss/],
    ["rediss://host?caFile=/nowhere", /caFile that cannot be read/],
    ["redis://host?sentinelPassword=s3cr3t", /needs sentinel=NAME/]
  ])("%s is refused without showing the password", (url, expected) => {
    const { message } = assert.throws(() => readRedisUrl(url), expected) as unknown as Error
    assert.notInclude(message, "s3cr3t")
  })
})

describe("Sentinels that refuse the login", () => {
  it.each([
    ["NOAUTH Authentication required.", true],
    ["WRONGPASS invalid username-password pair or user is disabled.", true],
    ["NOPERM User app has no permissions to run the 'sentinel|get-master-addr-by-name' command", false]
  ])("point to sentinelPassword only if the password is at fault: %s", async (said, isPassword) => {
    const place = readRedisUrl("redis://:one@a,b,c?sentinel=main")
    const connect = (address: string) => () => Effect.fail(new Unauthorized({ detail: `${address}: ${said}` }))
    const asking = makeWitnesses(place, connect, 10_000).askMajority(place.addresses, "key")
    const { detail } = await Effect.runPromise(Effect.flip(asking))
    assert.include(detail, said)
    assert.strictEqual(detail.includes("sentinelPassword"), isPassword)
  })
})
