import { assert, describe, it } from "@effect/vitest"

import { formatHostPort, isLoopback, isWildcard, parseHostPort } from "../../src/platform/hostPort.ts"

describe("parseHostPort", () => {
  it.each([
    ["10.0.0.1:4001", "10.0.0.1", 4001],
    ["db-1.example:1", "db-1.example", 1],
    ["[::1]:65535", "::1", 65_535]
  ] as const)("%s", (address, host, port) => {
    assert.deepStrictEqual(parseHostPort(address), { host, port })
    assert.strictEqual(formatHostPort({ host, port }), address)
  })
  it.each([
    "",
    "host",
    "host:",
    ":1",
    "host:0",
    "host:65536",
    "host:1x",
    "::1:80",
    "http://host:1",
    "a b:1",
    "[host]:1"
  ])("%j is not an address", (address) => {
    assert.isUndefined(parseHostPort(address))
  })
})

it("port 0 is one to listen on only", () => {
  assert.isUndefined(parseHostPort("host:0"))
  assert.deepStrictEqual(parseHostPort("host:0", 0), { host: "host", port: 0 })
})

it("loopback and wildcard hosts are told from others, however they are written", () => {
  const hosts = [
    "127.0.0.1",
    "127.9.9.9",
    "::1",
    "0::1",
    "localhost",
    "10.0.0.1",
    "0.0.0.0",
    "::",
    "::0",
    "0:0:0:0:0:0:0:0"
  ]
  assert.deepStrictEqual(hosts.filter(isLoopback), hosts.slice(0, 5))
  assert.deepStrictEqual(hosts.filter(isWildcard), hosts.slice(6))
})
