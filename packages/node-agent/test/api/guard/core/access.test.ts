import { assert, describe, it } from "@effect/vitest"

import { type AccessRules, type Asking, neededRole, refusalOf } from "../../../../src/api/guard/core/access.ts"
import { roles } from "../../../../src/core/roles.ts"

const local: Asking = {
  method: "POST",
  route: "/health/drain",
  from: "127.0.0.1",
  isLocal: true,
  host: "127.0.0.1",
  isOwnHost: true,
  isPage: false,
  token: undefined,
  isEncrypted: false
}
const remote = { ...local, from: "10.0.0.9", isLocal: false, host: "10.0.0.1" }
const reading = { method: "GET", route: "/v1/status" }

const secretRoutes = new Set(["/v1/keyring/install", "/v1/keyring/use", "/v1/keyring/remove"])
const closed: AccessRules = { allowRemoteChanges: false, hasTokens: false, secretRoutes }
const open: AccessRules = { allowRemoteChanges: true, hasTokens: false, secretRoutes }
const withTokens: AccessRules = { allowRemoteChanges: false, hasTokens: true, secretRoutes }
const waived: AccessRules = { ...withTokens, localRole: "operator" }
const all = [closed, open, withTokens, waived]

const reasonOf = (asking: Asking, rules: AccessRules) => refusalOf(asking, rules)?.reason

describe("a change", () => {
  it("is allowed from this machine, unless the agent has tokens and grants its users less", () => {
    for (const rules of [closed, open, waived]) assert.isUndefined(reasonOf(local, rules))
    for (const localRole of [undefined, "probe", "viewer"] as const)
      assert.strictEqual(reasonOf(local, { ...withTokens, localRole }), "unauthorized")
    assert.strictEqual(reasonOf(remote, waived), "unauthorized")
  })

  it("is refused from another machine, unless that is allowed", () => {
    assert.match(refusalOf(remote, closed)?.detail ?? "", /not from 10\.0\.0\.9.*api\.tokens_file/)
    assert.isUndefined(reasonOf(remote, open))
  })

  it("from another machine needs an operator's token", () => {
    assert.strictEqual(reasonOf(remote, withTokens), "unauthorized")
    assert.strictEqual(reasonOf({ ...remote, token: "unknown" }, withTokens), "unauthorized")
    assert.strictEqual(reasonOf({ ...remote, token: "viewer" }, withTokens), "forbidden")
    assert.isUndefined(reasonOf({ ...remote, token: "operator" }, withTokens))
  })

  it("is refused to a web page, whatever is allowed", () => {
    for (const rules of all)
      for (const token of [undefined, "operator"] as const)
        assert.strictEqual(reasonOf({ ...local, isPage: true, token }, rules), "forbidden")
  })

  it("is refused under a name that a page may have had point here, unless a token came with it", () => {
    const named = { ...local, host: "evil.example", isOwnHost: false }
    assert.match(refusalOf(named, closed)?.detail ?? "", /under the name "evil\.example"/)
    assert.match(refusalOf(named, { ...closed, hosts: ["evil.example"] })?.detail ?? "", /cannot be changed under/)
    assert.isUndefined(reasonOf({ ...named, token: "operator" }, withTokens))
  })

  it("of the keys crosses the network only with a token and TLS", () => {
    for (const route of ["/v1/keyring/install", "/v1/keyring/use", "/v1/keyring/remove"]) {
      assert.isUndefined(reasonOf({ ...local, route }, open), route)
      assert.strictEqual(reasonOf({ ...remote, route }, open), "forbidden", route)
      assert.strictEqual(reasonOf({ ...remote, route, token: "operator" }, withTokens), "forbidden", route)
      assert.isUndefined(reasonOf({ ...remote, route, token: "operator", isEncrypted: true }, withTokens), route)
    }
  })
})

const needed = (route: string) => neededRole({ method: "GET", route })
const allowed = (route: string) =>
  roles.filter((token) => reasonOf({ ...remote, method: "GET", route, token }, withTokens) === undefined)

describe("reading", () => {
  it("is allowed to everybody who reaches the port, as long as there are no tokens", () => {
    for (const method of ["GET", "HEAD", "OPTIONS"])
      assert.isUndefined(reasonOf({ ...remote, ...reading, method }, closed), method)
    assert.strictEqual(reasonOf({ ...remote, ...reading }, withTokens), "unauthorized")
    assert.strictEqual(reasonOf({ ...local, ...reading }, withTokens), "unauthorized")
  })

  it("on this machine needs no token up to the role that every local user is granted", () => {
    const reasons = ["/metrics", "/v1/status"].map((route) =>
      reasonOf({ ...local, method: "GET", route }, { ...withTokens, localRole: "probe" })
    )
    assert.deepStrictEqual(reasons, [undefined, "unauthorized"])
  })

  it("needs a role that fits the route; what is not known needs more, not less", () => {
    assert.deepStrictEqual(["/health/ready", "/readyz"].map(needed), [undefined, undefined])
    assert.deepStrictEqual(["/leader", "/metrics"].map(needed), ["probe", "probe"])
    assert.deepStrictEqual(["/v1/status", "/openapi.json", "*", "/health/readyz"].map(needed), [
      "viewer",
      "viewer",
      "viewer",
      "viewer"
    ])
  })

  it("is allowed to each role and those above it", () => {
    assert.deepStrictEqual(allowed("/metrics"), ["probe", "viewer", "operator"])
    assert.deepStrictEqual(allowed("/v1/status"), ["viewer", "operator"])
  })
})

describe("the agent's own page", () => {
  const page = { ...local, isPage: true, ownPage: { isLoopback: true } }
  const proxied = { ...page, ownPage: { isLoopback: false } }

  it("may change something without a token only on this machine and under a loopback name", () => {
    for (const rules of all) {
      assert.strictEqual(reasonOf(page, rules), rules === withTokens ? "unauthorized" : undefined)
      assert.isDefined(reasonOf(proxied, rules))
      assert.isDefined(reasonOf({ ...page, isLocal: false }, rules))
    }
  })

  it("needs an operator's token elsewhere", () => {
    assert.strictEqual(reasonOf(proxied, withTokens), "unauthorized")
    assert.strictEqual(reasonOf({ ...proxied, token: "viewer" }, withTokens), "forbidden")
    assert.isUndefined(reasonOf({ ...proxied, token: "operator" }, withTokens))
  })
})

const under = (host: string) => ({ ...local, ...reading, host, isOwnHost: false })

describe("api.hosts", () => {
  const rules = { ...closed, hosts: ["Ops.example.com", "*.svc.local"] }

  it("lets the listed names and this machine's own through, and refuses all others", () => {
    for (const host of ["ops.example.com", "ops.example.com.", "n1.agents.svc.local"])
      assert.isUndefined(reasonOf(under(host), rules), host)
    assert.isUndefined(reasonOf({ ...local, ...reading }, rules))
    for (const host of ["example.com", "xops.example.com", "svc.local", "xsvc.local", ""])
      assert.match(refusalOf(under(host), rules)?.detail ?? "", /api\.hosts/, host)
  })

  it("need not be set for other names to be refused, unless the request has a known token", () => {
    assert.strictEqual(reasonOf(under("other"), closed), "forbidden")
    assert.strictEqual(reasonOf(under("other"), withTokens), "unauthorized")
    assert.strictEqual(reasonOf({ ...under("other"), token: "unknown" }, withTokens), "unauthorized")
    assert.isUndefined(reasonOf({ ...under("other"), token: "viewer" }, { ...withTokens, hosts: rules.hosts }))
  })

  it("does not concern the probes and the metrics", () => {
    for (const route of ["/health/live", "/leader", "/metrics"])
      assert.isUndefined(reasonOf({ ...under("other"), route }, rules), route)
  })
})
