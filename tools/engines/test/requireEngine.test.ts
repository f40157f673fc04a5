import { afterEach, assert, describe, it, vi } from "@effect/vitest"

import { locate, requireEngine, requireVersions } from "../src/index.ts"

describe("requireEngine", () => {
  afterEach(() => {
    vi.unstubAllEnvs()
    vi.restoreAllMocks()
  })

  it("says one line and answers false when the engine is missing", () => {
    vi.stubEnv("RQLITED", "/nonexistent/rqlited")
    vi.stubEnv("COTERIE_TIER", "")
    const said = vi.spyOn(console, "error").mockImplementation(() => {})
    assert.isFalse(requireEngine("rqlite", "driver").available)
    assert.deepStrictEqual(said.mock.calls, [
      [`ENGINE MISSING: rqlited: suite "driver" skipped; run npm run engines:install`]
    ])
  })

  it("throws instead when engines are required", () => {
    vi.stubEnv("RQLITED", "/nonexistent/rqlited")
    vi.stubEnv("COTERIE_TIER", "gate")
    assert.throws(() => requireEngine("rqlite", "driver"), /ENGINE MISSING: rqlited: suite "driver" must run/)
  })

  it("says nothing when the engine is there", () => {
    vi.stubEnv("ETCD", process.execPath)
    vi.stubEnv("COTERIE_TIER", "")
    const said = vi.spyOn(console, "error").mockImplementation(() => {})
    assert.strictEqual(locate("etcd"), process.execPath)
    assert.isTrue(requireEngine("etcd", "driver").available)
    assert.strictEqual(said.mock.calls.length, 0)
  })

  it("refuses a quick test, even when the engine is there", () => {
    vi.stubEnv("COTERIE_TIER", "quick")
    vi.stubEnv("ETCD", process.execPath)
    assert.throws(() => requireEngine("etcd", "driver"), /a quick test imports the suite "driver"/)
  })
})

describe("requireVersions", () => {
  afterEach(() => vi.unstubAllEnvs())

  it("gives the one program that the variable names, with its version", () => {
    vi.stubEnv("NATS_SERVER", process.execPath)
    vi.stubEnv("COTERIE_TIER", "")
    assert.deepStrictEqual(requireVersions("nats", "driver"), [
      { available: true, name: `nats ${process.versions.node}`, program: process.execPath }
    ])
  })
})
