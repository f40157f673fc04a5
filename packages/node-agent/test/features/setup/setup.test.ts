import { readdir, readFile, symlink, writeFile } from "node:fs/promises"
import { join } from "node:path"

import { Effect, Redacted } from "effect"
import * as fc from "fast-check"
import { describe, expect, it } from "vitest"
import { parse } from "yaml"

import { builtInEngines } from "../../../src/engines/builtIn.ts"
import { explainTls } from "../../../src/features/setup/contact/identify.ts"
import { agentPlaces, type Member } from "../../../src/features/setup/core/agentPlaces.ts"
import { boundsOf, findGain, writeTime } from "../../../src/features/setup/core/gain.ts"
import { findableKinds, parseTarget, splitAddresses } from "../../../src/features/setup/core/target.ts"
import { setVariables } from "../../../src/features/setup/core/variables.ts"
import { configText } from "../../../src/features/setup/init/configText.ts"
import { isLocal } from "../../../src/features/setup/init/findMembers.ts"
import { writeAll } from "../../../src/features/setup/init/writeAll.ts"
import { configFrom } from "../../../src/index.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

const kinds = findableKinds(builtInEngines)

describe("the address of an engine", () => {
  it.each([
    ["db.example:4001", { host: "db.example", port: 4001, scheme: undefined }],
    [" HTTP://[::1]:2379/ ", { host: "::1", address: "[::1]:2379" }],
    ["nats://s3cr3t@n1", { port: 4222, username: "s3cr3t", password: undefined }],
    ["rediss://:p%40ss@v1/0", { port: 6379, username: undefined, password: "p@ss" }],
    ["admin:a@b/c#d:100%@10.0.0.1:4001", { host: "10.0.0.1", username: "admin", password: "a@b/c#d:100%" }]
  ])("may be %j", (text, expected) => expect(parseTarget(text, kinds)).toMatchObject(expected))

  const secure = { address: "h:6380", password: "a+b=", scheme: { isSecure: true } }
  it.each([
    ["rediss://default:a+b=@h:6380/3?ssl_cert_reqs=required", secure],
    [`REDIS_URL="rediss://:a+b=@h:6380/"`, secure],
    ["redis-cli --tls -u redis://default:a+b=@h:6380", secure],
    ["h:6380,password=a+b=,ssl=True,abortConnect=False", secure],
    ["redis://h:6380?ssl=true&password=a+b=", secure],
    ["redis+tls://:a+b=@h:6380", secure],
    ["redis://h?password=a@b,c", { address: "h:6379", password: "a@b,c", scheme: { isSecure: false } }],
    ["'nats+tls://h'", { address: "h:4222", scheme: { isSecure: true } }],
    ["etcd://h", { address: "h:2379", scheme: undefined }],
    ["http://h:4001/?level=weak", { address: "h:4001" }],
    ["/run/redis.sock", { address: "/run/redis.sock" }],
    ["redis+unix://:pw@/run/redis.sock?db=2", { address: "/run/redis.sock", password: "pw" }],
    ["unix:redis.sock", { address: "./redis.sock" }]
  ])("may be pasted as %s", (text, expected) =>
    expect(splitAddresses(text).map((one) => parseTarget(one, kinds))).toMatchObject([expected])
  )

  it.each([
    ["u:s3cr3t@db", "needs a port"],
    ["postgres://u:s3cr3t@db:5432", "must begin with one of"],
    ["http://u:s3cr3t@db:4001/status", "must end after the port"],
    ["u:s3cr3t@fd00::1:4001", "[fd00::1]:2379"],
    ["u:s3cr3t@db:99999", "expected the address of one node"],
    ["", "expected the address of one node"]
  ])("may not be %j, and the sentence repeats no secret", (text, sentence) => {
    expect(parseTarget(text, kinds)).toContain(sentence)
    expect(parseTarget(text, kinds)).not.toContain("s3cr3t")
  })
})

const exactly = (millis: number) => ({ least: millis, most: millis })
const votersOf = (ids: ReadonlyArray<string>) => ids.map((id) => ({ id, isDown: false }))
const seen = (fromHere: Record<string, number>) => ({
  fromHere: new Map(Object.entries(fromHere).map(([id, millis]) => [id, exactly(millis)])),
  between: new Map()
})

describe("the gain from another leader", () => {
  const voters = votersOf(["a", "b", "c"])

  it("is proven for a far leader from the distances to this machine alone", () => {
    expect(findGain("a", voters, seen({ a: 256, b: 1, c: 2 }))).toEqual({
      verdict: "betterLeader",
      leader: "b",
      savesMs: 251
    })
    expect(findGain("b", voters, seen({ a: 256, b: 1, c: 2 }))).toEqual({ verdict: "wellPlaced" })
  })

  it("is unknown from afar, until the engine has measured its links", () => {
    const fromAfar = seen({ a: 100, b: 100, c: 100 })
    expect(findGain("a", voters, fromAfar)).toEqual({ verdict: "unknown" })
    const between = new Map([
      [
        "a",
        new Map([
          ["b", 80],
          ["c", 80]
        ])
      ],
      ["b", new Map([["c", 2]])]
    ])
    expect(findGain("a", voters, { ...fromAfar, between })).toMatchObject({ savesMs: 78 })
  })

  it("is not claimed from probes that a busy machine has delayed, or with a voter that is down", () => {
    const busy = seen({ b: 1, c: 1 })
    busy.fromHere.set("a", boundsOf([60, 140, 90]) ?? exactly(60))
    expect(findGain("a", voters, busy)).toEqual({ verdict: "unknown" })
    const oneDown = [...votersOf(["a", "b"]), { id: "c", isDown: true }]
    expect(findGain("a", oneDown, seen({ a: 256, b: 1 })).verdict).not.toBe("betterLeader")
  })

  it("rests on bounds that hold wherever the nodes are", () => {
    const place = fc.tuple(fc.integer({ min: -200, max: 200 }), fc.integer({ min: -200, max: 200 }))
    fc.assert(
      fc.property(fc.array(place, { minLength: 3, maxLength: 7 }), (places) => {
        const fromHere = Object.fromEntries(places.map(([x, y], index) => [index, Math.abs(x) + Math.abs(y)]))
        const [[x0, y0], ...others] = places
        const real = others.map(([x, y]) => Math.abs(x - x0) + Math.abs(y - y0)).toSorted((a, b) => a - b)[
          Math.floor(places.length / 2) - 1
        ]
        const { least, most } = writeTime("0", votersOf(Object.keys(fromHere)), seen(fromHere))
        expect(least).toBeLessThanOrEqual(real)
        expect(most).toBeGreaterThanOrEqual(real)
      })
    )
  })
})

const member = (name: string, host: string): Member => ({ name, host, url: `http://${host}:4001` })

describe("the files of init", () => {
  it("have ids that are safe and distinct, and distinct ports on one machine", () => {
    const members = [
      member("../a b: #'", "127.0.0.1"),
      member("A-B", "localhost"),
      member("ü", "[fd00::1]"),
      member("true", "[fd00::1]")
    ]
    expect(agentPlaces(members, 7480, isLocal).map(({ id, peerPort }) => [id, peerPort])).toEqual([
      ["a-b", 7481],
      ["A-B-2", 7491],
      ["node", 7481],
      ["true", 7491]
    ])
  })

  it.each([1, 3, 9, 10, 11, 64])("are valid for %i members at names, IPv4 and IPv6 addresses", (count) =>
    Effect.gen(function* () {
      const hosts = ["db.example", "10.0.0.1", "[fd00::1]"]
      const members = Array.from({ length: count }, (_, index) => member(`1.${index}0`, hosts[index % 3]))
      const places = agentPlaces(members, 7480, isLocal)
      const access = { username: 'a"#b', password_file: "/run/it's here: x" }
      const backendAt = (url: string) => ({ url, ...access, password: Redacted.make("s3cr3t") })
      const settings = ["locality:", "  mode: advise"]
      for (const own of places.slice(0, 3)) {
        const config = yield* configFrom(
          parse(configText({ cluster: "1", kind: "rqlite", backendAt, settings, places }, own)) as never
        )
        expect(config).toMatchObject({
          node: { id: own.id },
          backend: { ...access, url: own.url },
          locality: { mode: "advise" }
        })
      }
    }).pipe(Effect.runPromise)
  )

  it("are written all or none, and overwrite nothing", () =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      const file = (name: string) => ({ path: join(folder, name), text: "new" })
      yield* Effect.promise(() =>
        Promise.all([writeFile(join(folder, "old"), "old"), symlink("gone", join(folder, "link"))])
      )
      for (const [obstacle, code] of [
        ["old", 5],
        ["link", 5],
        ["old/below", 1]
      ] as const)
        expect(yield* Effect.flip(writeAll([file("first"), file(obstacle)]))).toMatchObject({ code })
      expect((yield* Effect.promise(() => readdir(folder))).toSorted()).toEqual(["link", "old"])
      expect(yield* Effect.promise(() => readFile(join(folder, "old"), "utf8"))).toBe("old")
    }).pipe(Effect.scoped, Effect.runPromise))
})

it.each([
  ["ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED", "refuses the client certificate as expired"],
  ["ERR_SSL_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE", "requires a client certificate"],
  ["CERT_HAS_EXPIRED", "the certificate of h:1 has expired"],
  ["CERT_NOT_YET_VALID", "check the clocks"],
  ["INVALID_PURPOSE", "serverAuth"]
])("%s blames the certificate of the right side", (code, words) =>
  expect(explainTls({ address: "h:1" }, code)).toContain(words)
)

it.for([
  ["a:1, b:2,", ["a:1", "b:2"]],
  ["https://a:1,https://[::1]:2", ["https://a:1", "https://[::1]:2"]],
  ["nats://u:1,b@a:1,nats://u:1,b@b:2", ["nats://u:1,b@a:1", "nats://u:1,b@b:2"]],
  ["tls://u:p@a:1,b:2", ["tls://u:p@a:1", "tls://u:p@b:2"]]
] as const)("the list %s has the addresses %j", ([text, addresses]) =>
  expect(splitAddresses(text)).toEqual(addresses)
)

it.for([
  [{ USER: "root:a:b" }, { username: "root", password: "a:b" }],
  [
    { USER: "root", OLD: "b", NEW: "a" },
    { username: "root", password: "a" }
  ],
  [{ USER: "", OLD: "b", NEW: "" }, { password: "b" }]
] as const)("the variables %j give %j", ([environment, values]) => {
  const set = setVariables({ username: ["USER"], password: ["NEW", "OLD"] }, environment)
  expect(Object.fromEntries(Object.entries(set).map(([key, { value }]) => [key, value]))).toEqual(values)
})
