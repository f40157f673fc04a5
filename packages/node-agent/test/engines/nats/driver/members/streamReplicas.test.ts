import { checkRemoval, nextRemovalStep } from "@coterie/election"
import { assert, it } from "@effect/vitest"

import { said } from "../../../../../../election/test/support/removals.ts"
import { hostsOf } from "../../../../../src/engines/nats/driver/core/placement.ts"
import { lastSequences, replicaSetsIn } from "../../../../../src/engines/nats/driver/members/streamReplicas.ts"

const MiB = 2 ** 20

/** A stream that the first of its servers leads. */
const stream = (name, on, mebibytes, config = {}) => ({ name, on, mebibytes, config })

const reportOf = (name, streams, { account = {}, data = {}, max = 100, server = {}, unique_tag } = {}) => {
  const held = streams.filter(({ on }) => on.includes(name))
  const stream_detail = held.map(({ behind, config, mebibytes, name: own, on }) => ({
    config: { name: own, num_replicas: on.length, ...config },
    state: { last_seq: behind === name ? 1 : 9, bytes: mebibytes * MiB },
    cluster: { leader: on[0], replicas: on.slice(1).map((peer) => ({ name: peer, peer })) }
  }))
  return {
    server: { name, cluster: "c", ver: "2.15.3", tags: [`node:${name}`], ...server },
    data: {
      config: { max_storage: max * MiB, max_memory: 10 * MiB, unique_tag },
      account_details: [{ id: "APP", stream_detail, ...account }],
      ...data
    }
  }
}

/** Five servers, of which n1 is to leave. `servers` says how they differ from the usual. */
const cluster = (streams, servers = {}, { dead = "", unrouted = "" } = {}) => {
  const names = ["n1", "n2", "n3", "n4", "n5"]
  const reports = names
    .filter((name) => name !== dead)
    .map((name) => reportOf(name, streams, { ...servers.all, ...servers[name] }))
  const settings = reports.map(({ server }) => ({
    server,
    data: { remotes: server.name === unrouted ? 3 : 4 }
  }))
  const members = names.map((name) => {
    const answers = name !== dead
    return { id: name, name, isVoter: true, answers, isCaughtUp: answers, silentMillis: answers ? 0 : 9000 }
  })
  const replicaSets = replicaSetsIn(reports, members, lastSequences(reports), hostsOf(reports, settings))
  return { members, replicaSets, leader: "n2", joinsAs: "voter", offlineSets: [], unlisted: [] }
}

const old = { id: "n1", name: "n1" }
const step = (reading, consent = {}) => {
  const next = nextRemovalStep({ old, ...consent }, reading)
  return next.change?._tag === "Move" ? `${next.change.set} to ${next.change.to}` : said(next)
}

const replicated = (...rest) => stream("S", ["n2", "n1", "n3"], ...rest)
const fenced = { server: { tags: ["!jetstream"] } }

it("the largest stream moves first, to the server with most room", () => {
  const streams = [stream("A", ["n1"], 1), replicated(24), stream("OTHER", ["n4"], 10)]
  assert.strictEqual(step(cluster(streams)), "APP/S to n5")
  assert.strictEqual(step(cluster(streams, { n4: { max: 200 } })), "APP/S to n4")
})

it("a refusal names the streams in the same order, whichever is larger", () => {
  const streams = [replicated(1), stream("T", ["n2", "n1", "n3"], 2)]
  assert.include(step(cluster(streams, { n4: fenced, n5: fenced })), "the replica of APP/S, APP/T")
})

it.each([
  [
    "its size",
    [replicated(24)],
    { max: 8 },
    "n4 has room for 7.2 MiB in its file storage, and the stream needs 24.0 MiB"
  ],
  ["the margin", [replicated(95)], {}, "n4 has room for 90.0 MiB"],
  ["its max_bytes", [replicated(1, { max_bytes: 95 * MiB })], {}, "needs 95.0 MiB"],
  ["memory", [replicated(24, { storage: "memory" })], {}, "9.0 MiB in its memory storage"],
  [
    "what other streams hold and have reserved",
    [replicated(24), stream("B", ["n4"], 40), stream("C", ["n4"], 0, { max_bytes: 40 * MiB })],
    {},
    "n4 has room for 10.0 MiB"
  ],
  ["the moves before it", [replicated(40), stream("T", ["n2", "n1", "n3"], 60)], {}, "APP/S: n4 has room for 30.0 MiB"],
  ["a placement tag", [replicated(1, { placement: { tags: ["SSD"] } })], {}, "n4 lacks the tag ssd"],
  ["an excluded tag", [replicated(1, { placement: { tags: ["!node:n4"] } })], {}, "which the stream excludes"],
  ["its cluster", [replicated(1)], { server: { cluster: "west" } }, "n4 is in another cluster"],
  ["max_ha_assets", [replicated(1)], { data: { limits: { max_ha_assets: 2 }, ha_assets: 3 } }, "max_ha_assets"],
  [
    "the account's limit",
    [replicated(24)],
    { account: { storage: 72 * MiB, reserved_storage: 80 * MiB } },
    "of account APP"
  ],
  ["a missing account", [replicated(1)], { account: { id: "OTHER" } }, "n4 has no JetStream for account APP"],
  ["another version", [replicated(1)], { server: { ver: "2.11.17" } }, "n4 runs NATS 2.11, but n1 runs 2.15"]
])("the only free server may not take a stream because of %s", (_, streams, n4, reason) => {
  assert.include(step(cluster(streams, { n4, n5: fenced })), reason)
})

it("nothing moves while a route is missing", () => {
  assert.include(step(cluster([replicated(1)], {}, { unrouted: "n3" })), "while n3 lacks a route")
})

const zones = (...names) => ({
  all: { unique_tag: "az:" },
  ...Object.fromEntries(names.map((zone, index) => [`n${index + 1}`, { server: { tags: zone ? [`az:${zone}`] : [] } }]))
})

it("with unique_tag, the target may share its tag only with the server that leaves", () => {
  assert.strictEqual(step(cluster([replicated(1)], zones("a", "b", "c", "b", "a"))), "APP/S to n5")
  assert.match(
    step(cluster([replicated(1)], zones("a", "b", "c", "b", ""))),
    /n4 shares the tag az:b with n2, .*; n5 has no tag that begins with az:/
  )
})

it("a server that no tag tells from one without room is no target", () => {
  const all = { server: { tags: [] } }
  assert.strictEqual(step(cluster([replicated(24)], { all })), "APP/S to n4")
  assert.include(step(cluster([replicated(24)], { all, n4: { max: 8 } })), "n5 fits, but NATS may choose n4 instead")
  // NATS checks max_bytes by itself.
  const bounded = replicated(1, { max_bytes: 24 * MiB })
  assert.strictEqual(step(cluster([bounded], { all, n4: { max: 8 } })), "APP/S to n5")
})

const removeDead = (n4) => step(cluster([replicated(24)], { n4 }, { dead: "n1" }), { isDead: true, allowsFewer: true })

it("a dead server stays while NATS might replace its replica on a server without room", () => {
  assert.match(removeDead({ max: 8 }), /n4 has room for 7.2 MiB.*the tag !jetstream/)
  assert.strictEqual(removeDead({ max: 8, ...fenced }), "remove n1")
})

const afterMove = (behind) => cluster([replicated(1), { ...stream("MOVED", ["n2", "n3", "n4"], 5), behind }])

it("the next stream waits until the replica of the previous move is whole", () => {
  assert.strictEqual(step(afterMove("n4")), "wait for all replicas of APP/MOVED to catch up")
  assert.strictEqual(step(afterMove("")), "APP/S to n5")
})

const onVersion = (ver, one) => cluster([one], { all: { server: { ver } } })

it("before 2.15, a stream with one replica moves only if a loss is accepted", () => {
  const single = stream("S", ["n1"], 1)
  assert.match(step(onVersion("2.14.1", single)), /moving APP\/S can lose acknowledged messages.*--accept-loss/)
  assert.strictEqual(step(onVersion("2.14.1", single), { acceptsLoss: true }), "APP/S to n2")
  assert.match(checkRemoval({ old, acceptsLoss: true }, onVersion("2.14.1", single)).warnings[0], /can lose/)
  assert.strictEqual(step(onVersion("2.15.0", single)), "APP/S to n2")
  assert.strictEqual(step(onVersion("2.11.17", replicated(1))), "APP/S to n4")
})

const replacing = (reading, consent = {}) =>
  checkRemoval(
    { old, replacement: { name: "n6", peerAddress: "", clientAddress: "", wasListed: false }, ...consent },
    reading
  )
const othersFenced = { n4: fenced, n5: fenced }

it("a replacement does not begin if a server of the same size would have no room, until the operator vouches for it", () => {
  const reading = cluster([replicated(1, { max_bytes: 95 * MiB })], othersFenced)
  assert.include(replacing(reading).blockers[0].remedy, "n6 running, with at least 106 MiB of file storage")
  const { blockers, warnings } = replacing(reading, { acceptsUnchecked: true })
  assert.isEmpty(blockers)
  assert.include(warnings[0], "at least 106 MiB")
  assert.isEmpty(replacing(cluster([replicated(80)], othersFenced)).blockers)
})

it.each([
  ["of account APP", { all: { account: { storage: 72 * MiB, reserved_storage: 80 * MiB } } }],
  ["but n2 runs 2.11", { n2: { server: { ver: "2.11.17" } } }]
])("a replacement does not begin if no new server could take a stream: %s", (reason, servers) =>
  assert.include(replacing(cluster([replicated(24)], { ...othersFenced, ...servers })).blockers[0].problem, reason)
)
