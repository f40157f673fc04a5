import { assert, describe, it } from "@effect/vitest"

import { type Findings, isOlder, planInstall } from "../../src/install/planInstall.ts"

const nothing: Findings = {
  engines: {
    rqlite: {},
    etcd: {},
    etcdctl: {},
    bubblewrap: {},
    xfsIo: {},
    etcdutl: {},
    nats: {},
    redis: {},
    redis8: {},
    valkey: {},
    postgres: {},
    pgbouncer: {},
    haproxy: {},
    patroni: {},
    kubernetes: {},
    kubectl: {},
    helm: {},
    prometheus: {},
    systemd: {},
    chromium: {}
  },
  others: {},
  ip: {},
  ethtool: {},
  psycopg: {},
  redisPy: {},
  pyrqlite: {},
  pip: {},
  cc: {},
  go: {},
  micromamba: {}
}
const everything: Findings = {
  engines: {
    rqlite: { path: "/x/rqlited", version: "8.43.4", stale: false },
    etcd: { path: "/x/etcd", version: "3.4.23" },
    etcdctl: { path: "/x/etcdctl" },
    bubblewrap: { path: "/x/bwrap" },
    xfsIo: { path: "/x/xfs_io" },
    etcdutl: { path: "/x/etcdutl" },
    nats: { path: "/x/nats-server", version: "2.15.1" },
    redis: { path: "/x/redis-server" },
    redis8: { path: "/x/redis-server-8" },
    valkey: { path: "/x/valkey-server" },
    postgres: { path: "/x/postgres" },
    pgbouncer: { path: "/x/pgbouncer" },
    haproxy: { path: "/x/haproxy" },
    patroni: { path: "/x/patroni" },
    kubernetes: { path: "/x/kube-apiserver" },
    kubectl: { path: "/x/kubectl" },
    helm: { path: "/x/helm" },
    prometheus: { path: "/x/prometheus" },
    systemd: { path: "/x/systemd-analyze" },
    chromium: { path: "/x/chromium-headless-shell" }
  },
  others: { "etcd-3.7": { path: "/x/etcd-3.7" }, "nats-server-2.11": { path: "/x/nats-server-2.11" } },
  ip: { path: "/x/ip" },
  ethtool: { path: "/x/ethtool" },
  psycopg: { path: "/x/python3" },
  redisPy: { path: "/x/python3" },
  pyrqlite: { path: "/x/python3" },
  pip: {},
  cc: { path: "/x/cc" },
  go: { path: "/x/go" },
  micromamba: { path: "/x/micromamba" }
}
const debianRoot = { apt: true, root: true }

const kinds = (...input: Parameters<typeof planInstall>) =>
  Object.fromEntries(planInstall(...input).map(({ item, kind }) => [item, kind]))

describe("planInstall", () => {
  it("does nothing where everything is there", () => {
    const steps = planInstall(everything, debianRoot)
    assert.isTrue(steps.every(({ kind }) => kind === "present"))
  })

  it("builds rqlite, etcd 3.7 and NATS with Go and a C compiler, fetches Valkey, Redis 8 and Kubernetes from conda-forge, takes the rest from Debian", () => {
    const tools = { go: { path: "/x/go" }, micromamba: { path: "/x/micromamba" } }
    assert.deepStrictEqual(kinds({ ...nothing, ...tools }, debianRoot), {
      rqlited: "go",
      etcd: "debian",
      etcdctl: "debian",
      bwrap: "debian",
      etcdutl: "go",
      "etcd-3.7": "go",
      "nats-server": "go",
      "nats-server-2.11": "go",
      "redis-server": "debian",
      "redis-server-8": "conda",
      "valkey-server": "conda",
      xfs_io: "debian",
      postgres: "debian",
      pgbouncer: "debian",
      haproxy: "debian",
      patroni: "debian",
      "kube-apiserver": "conda",
      kubectl: "conda",
      helm: "conda",
      prometheus: "debian",
      "systemd-analyze": "debian",
      "chromium-headless-shell": "debian",
      ip: "debian",
      ethtool: "debian",
      psycopg: "debian",
      "redis-py": "debian",
      pip: "debian",
      pyrqlite: "pip",
      cc: "debian"
    })
  })

  it("says that rqlite is missing without Go and Valkey without micromamba, and falls back to Debian's NATS", () => {
    const plan = kinds(nothing, debianRoot)
    assert.strictEqual(plan["rqlited"], "unavailable")
    assert.strictEqual(plan["valkey-server"], "unavailable")
    assert.strictEqual(plan["nats-server"], "debian")
    assert.strictEqual(plan["nats-server-2.11"], "unavailable")
  })

  it("replaces a NATS that cannot choose a leader, only when it can build a newer one", () => {
    const old = {
      ...everything,
      engines: { ...everything.engines, nats: { path: "/x/nats", version: "2.9.10" } }
    }
    assert.strictEqual(kinds(old, debianRoot)["nats-server"], "go")
    assert.strictEqual(kinds({ ...old, go: {} }, debianRoot)["nats-server"], "present")
  })

  it("rebuilds programs that were built from another module", () => {
    const rqlite = { path: "/x/rqlited", version: "8.0.0", stale: true }
    const stale = { ...everything, engines: { ...everything.engines, rqlite } }
    assert.strictEqual(kinds(stale, debianRoot)["rqlited"], "go")
  })

  it("says what to install without micromamba", () => {
    assert.deepInclude(planInstall(nothing, debianRoot), {
      kind: "unavailable",
      item: "redis-server-8",
      advice:
        "install micromamba, then run this again; or install redis-server 8.8.0 yourself and set REDIS_8 to its path"
    })
  })

  it("replaces a Valkey that it installed in another version, only when it can fetch one", () => {
    const valkey = { path: "/x/valkey-server", version: "9.0.3", stale: true }
    const stale = { ...everything, engines: { ...everything.engines, valkey } }
    assert.strictEqual(kinds(stale, debianRoot)["valkey-server"], "conda")
    assert.strictEqual(kinds({ ...stale, micromamba: {} }, debianRoot)["valkey-server"], "present")
  })

  it("tells what to run without root", () => {
    const step = planInstall(nothing, { apt: true, root: false }).find(({ item }) => item === "etcd")
    assert.deepStrictEqual(step, {
      kind: "unavailable",
      item: "etcd",
      advice: "run as root: apt-get install --no-install-recommends etcd-server"
    })
  })
})

describe("isOlder", () => {
  it.each([
    ["2.9.10", "2.11", true],
    ["2.11.0", "2.11", false],
    ["2.15.1", "2.11", false],
    ["2.11", "2.11.1", true]
  ])("%s is older than %s: %s", (left, right, expected) => {
    assert.strictEqual(isOlder(left, right), expected)
  })
})
