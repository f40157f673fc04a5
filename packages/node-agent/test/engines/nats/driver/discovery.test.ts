import { withoutStalls } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect, Metric, Redacted, Schedule } from "effect"

import { counted } from "../../../../../election/test/support/counted.ts"
import { driverAt, type Options } from "./natsDrivers.ts"
import { clusterOf, type NatsFake, noReply, startNatsFake } from "./natsFake.ts"

const skipped = (reason: string) => counted("nats_discovery_skipped_total", { reason })
const isolated = Effect.provideService(Metric.MetricRegistry, new Map())

const stream = (name: string, cluster: object | undefined, consumer_count = 0) => ({
  config: { name },
  state: { consumer_count },
  ...(cluster === undefined ? {} : { cluster })
})
const replicated = clusterOf("n2", { n1: {}, n3: {} })

/** Shows these streams, a few to a page. */
const show = (fake: NatsFake, streams: ReadonlyArray<object>, missing: ReadonlyArray<string> = []) => {
  fake.replies.set("$JS.API.STREAM.LIST", (payload) => {
    const { offset } = JSON.parse(payload) as { readonly offset: number }
    return { total: streams.length, offset, limit: 2, streams: streams.slice(offset, offset + 2), missing }
  })
}

const beside = Effect.fnUntraced(function* (options: Partial<Options> = {}) {
  const { fake } = yield* startNatsFake()
  return { fake, groups: yield* driverAt(`nats://${fake.address}`, options) }
})

it.live("groups are what has several replicas of which the local server is one, over all pages", () =>
  Effect.gen(function* () {
    const { fake, groups } = yield* beside()
    show(fake, [
      stream("LED", clusterOf("n1", { n2: {} })),
      stream("FOLLOWED", replicated),
      stream("ALONE", { leader: "n1" }),
      stream("ELSEWHERE", clusterOf("n2", { n3: {} })),
      stream("UNCLUSTERED", undefined),
      stream("LEADERLESS", clusterOf(undefined, { n1: {}, n2: {}, n3: {} }))
    ])
    assert.deepStrictEqual(yield* groups.list, ["stream/LED", "stream/FOLLOWED", "stream/LEADERLESS"])
    assert.strictEqual(fake.asked("$JS.API.STREAM.LIST"), 3)
  }).pipe(withoutStalls)
)

it.live("replicated consumers are groups too, unless the options say otherwise", () =>
  Effect.gen(function* () {
    const { fake, groups } = yield* beside()
    show(fake, [stream("ORDERS", replicated, 2), stream("QUIET", replicated)])
    fake.replies.set("$JS.API.CONSUMER.LIST.ORDERS", {
      total: 2,
      consumers: [
        { name: "worker", cluster: replicated },
        { name: "alone", cluster: { leader: "n1" } }
      ]
    })
    assert.deepStrictEqual(yield* groups.list, ["stream/ORDERS", "stream/QUIET", "consumer/ORDERS/worker"])
    const only = yield* driverAt(`nats://${fake.address}`, { consumers: false })
    assert.deepStrictEqual(yield* only.list, ["stream/ORDERS", "stream/QUIET"])
  }).pipe(withoutStalls)
)

it.live("the meta group is listed where there is a system account", () =>
  Effect.gen(function* () {
    const { fake, groups } = yield* beside({ system: { username: "sys", password: Redacted.make("") } })
    show(fake, [stream("ORDERS", replicated)])
    assert.deepStrictEqual(yield* groups.list, ["meta", "stream/ORDERS"])
  }).pipe(withoutStalls)
)

it.live("a stream that says nothing in time stays in the list, with its consumers, but is not added", () =>
  Effect.gen(function* () {
    const { fake, groups } = yield* beside()
    show(fake, [stream("ORDERS", replicated, 1)])
    fake.replies.set("$JS.API.CONSUMER.LIST.ORDERS", {
      total: 1,
      consumers: [{ name: "worker", cluster: replicated }]
    })
    const before = yield* groups.list
    show(fake, [], ["ORDERS", "STRANGER"])
    assert.deepStrictEqual(yield* groups.list, before)
    show(fake, [])
    assert.deepStrictEqual(yield* groups.list, [])
  }).pipe(withoutStalls)
)

it.live("a consumer without a leader stays in the list, while the others of its stream come and go", () =>
  Effect.gen(function* () {
    const { fake, groups } = yield* beside()
    show(fake, [stream("ORDERS", replicated, 2)])
    const consumers = (names: ReadonlyArray<string>, missing: ReadonlyArray<string> = []) =>
      fake.replies.set("$JS.API.CONSUMER.LIST.ORDERS", {
        total: names.length + missing.length,
        consumers: names.map((name) => ({ name, cluster: replicated })),
        missing
      })
    consumers(["mailer", "worker"])
    yield* groups.list
    consumers(["newcomer"], ["worker"])
    assert.sameMembers(
      [...(yield* groups.list)],
      ["stream/ORDERS", "consumer/ORDERS/newcomer", "consumer/ORDERS/worker"]
    )
  }).pipe(withoutStalls)
)

it.live("groups without a leader are listed from the start, where a replica says that the server is one too", () =>
  Effect.gen(function* () {
    const { fake, groups } = yield* beside()
    show(fake, [stream("ORDERS", replicated, 1)], ["LEADERLESS", "ELSEWHERE", "MUTE", "A.B"])
    fake.replies.set("$JS.API.CONSUMER.LIST.ORDERS", { total: 1, consumers: [], missing: ["worker"] })
    const leaderless = { cluster: clusterOf(undefined, { n1: {}, n2: {}, n3: {} }) }
    fake.replies.set("$JS.API.STREAM.INFO.LEADERLESS", leaderless)
    fake.replies.set("$JS.API.CONSUMER.INFO.ORDERS.worker", leaderless)
    fake.replies.set("$JS.API.STREAM.INFO.ELSEWHERE", { cluster: clusterOf(undefined, { n2: {}, n3: {} }) })
    fake.replies.set("$JS.API.STREAM.INFO.MUTE", noReply)
    assert.deepStrictEqual(yield* groups.list, ["stream/ORDERS", "stream/LEADERLESS", "consumer/ORDERS/worker"])
  }).pipe(withoutStalls)
)

it.live("consumers that cannot be listed hide no other stream, and stay if they were there", () =>
  Effect.gen(function* () {
    const { fake, groups } = yield* beside()
    const subject = "$JS.API.CONSUMER.LIST.ORDERS"
    show(fake, [stream("ORDERS", replicated, 1), stream("OTHER", replicated)])
    fake.replies.set(subject, { total: 1, consumers: [{ name: "worker", cluster: replicated }] })
    const before = yield* groups.list
    fake.replies.set(subject, { error: { code: 404, err_code: 10059, description: "stream not found" } })
    assert.deepStrictEqual(yield* groups.list, before)
  }).pipe(withoutStalls)
)

it.live("streams that say nothing count for the page that they are on", () =>
  Effect.gen(function* () {
    const { fake, groups } = yield* beside()
    const names = ["A", "B", "C", "D", "E", "F"]
    const offsets: Array<number> = []
    // As nats-server does it: a page is a stretch of all names, of which the unresponsive ones are only named.
    fake.replies.set("$JS.API.STREAM.LIST", (payload) => {
      const { offset } = JSON.parse(payload) as { readonly offset: number }
      offsets.push(offset)
      const page = names.slice(offset, offset + 3)
      return {
        total: names.length,
        offset,
        limit: 3,
        streams: page.filter((name) => !"AC".includes(name)).map((name) => stream(name, replicated)),
        missing: page.filter((name) => "AC".includes(name))
      }
    })
    assert.deepStrictEqual(yield* groups.list, ["stream/B", "stream/D", "stream/E", "stream/F"])
    assert.deepStrictEqual(offsets, [0, 3])
  }).pipe(withoutStalls)
)

it.live("a stream that says nothing holds up nobody: the server waits 4 s for it, callers give up before", () =>
  Effect.gen(function* () {
    const { fake, groups } = yield* beside()
    show(fake, [stream("ORDERS", replicated)])
    const before = yield* groups.list
    const late = Promise.withResolvers<object>()
    fake.replies.set("$JS.API.STREAM.LIST", () => late.promise)
    assert.deepStrictEqual(yield* groups.list.pipe(Effect.timeout("2900 millis")), before)
    late.resolve({ total: 2, streams: [stream("NEW", replicated)], missing: ["ORDERS"] })
    const after = groups.list.pipe(
      Effect.filterOrFail(({ length }) => length === 2),
      Effect.retry({ times: 50, schedule: Schedule.spaced("20 millis") })
    )
    show(fake, [stream("NEW", replicated)], ["ORDERS"])
    assert.deepStrictEqual(yield* after, ["stream/NEW", "stream/ORDERS"])
  }).pipe(withoutStalls)
)

it.live("a group that is not there is UnknownGroup, with the known ones", () =>
  Effect.gen(function* () {
    const { fake, groups } = yield* beside()
    show(fake, [stream("ORDERS", replicated)])
    const error = { code: 404, err_code: 10059, description: "stream not found" }
    fake.replies.set("$JS.API.STREAM.INFO.NONE", { error })
    const { reason } = yield* Effect.flip(groups.status("stream/NONE"))
    assert.deepInclude(reason, { _tag: "UnknownGroup", known: ["stream/ORDERS"] })
  }).pipe(withoutStalls)
)

it.live("what is too much or cannot be named is left out, counted and reported", () =>
  Effect.gen(function* () {
    const { fake, groups } = yield* beside({ groupsMax: 2 })
    show(fake, [stream("A.B", replicated), ...["A", "B", "C", "D", "E", "F"].map((name) => stream(name, replicated))])
    assert.deepStrictEqual(yield* groups.list, ["stream/A", "stream/B"])
    assert.strictEqual(yield* skipped("malformed"), 1)
    assert.isAbove(yield* skipped("over_limit"), 0)
    assert.deepStrictEqual(
      (yield* groups.skipped).map(({ detail, hidesGroups, path }) => [path, detail, hidesGroups]),
      [
        ["4 of 6 groups", "the limit is 2", true],
        ['"A.B"', "no subject can carry that name", true]
      ]
    )
  }).pipe(isolated, withoutStalls)
)

it.live("streams that are no groups don't count against the limit", () =>
  Effect.gen(function* () {
    const { fake, groups } = yield* beside({ groupsMax: 2 })
    show(fake, [...["A", "B", "C", "D", "E"].map((name) => stream(name, { leader: "n1" })), stream("Z", replicated)])
    assert.deepStrictEqual(yield* groups.list, ["stream/Z"])
    assert.isEmpty(yield* groups.skipped)
  }).pipe(withoutStalls)
)

it.live("consumers that were not listed are reported until a listing succeeds", () =>
  Effect.gen(function* () {
    const { fake, groups } = yield* beside()
    show(fake, [stream("ORDERS", replicated, 1)])
    const skippedAfter = (reply: object) => {
      fake.replies.set("$JS.API.CONSUMER.LIST.ORDERS", reply)
      return Effect.andThen(groups.list, groups.skipped)
    }
    const [record] = yield* skippedAfter({ error: { code: 503, err_code: 10008 } })
    assert.deepInclude(record, { path: "the consumers of stream ORDERS", hidesGroups: true })
    assert.isEmpty(yield* skippedAfter({ total: 0 }))
  }).pipe(withoutStalls)
)

it.live("a slow listing keeps the names of the last one, but not its leaders", () =>
  Effect.gen(function* () {
    const { fake, groups } = yield* beside()
    show(fake, [stream("ORDERS", replicated)])
    assert.strictEqual((yield* groups.statuses).get("stream/ORDERS")?.leader, "n2")
    fake.replies.set("$JS.API.STREAM.LIST", noReply)
    assert.deepStrictEqual([...(yield* groups.statuses)], [["stream/ORDERS", undefined]])
    assert.notProperty({ ...groups }, "statuses")
  }).pipe(withoutStalls)
)

it.live("an error of JetStream's is the list's, and a total that never comes true ends", () =>
  Effect.gen(function* () {
    const { fake, groups } = yield* beside()
    fake.replies.set("$JS.API.STREAM.LIST", { error: { code: 503, err_code: 10008 } })
    assert.strictEqual((yield* Effect.flip(groups.list)).reason._tag, "Unavailable")
    fake.replies.set("$JS.API.STREAM.LIST", { total: 1_000_000, streams: null })
    assert.deepStrictEqual(yield* groups.list, [])
  }).pipe(withoutStalls)
)
