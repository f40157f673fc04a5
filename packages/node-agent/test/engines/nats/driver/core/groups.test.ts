/** What a reading says about members and groups besides their faults. */
import { assert, it } from "@effect/vitest"

import { remember } from "../../../../../src/engines/nats/driver/core/memory.ts"
import { planSearch } from "../../../../../src/engines/nats/driver/core/nextQuestions.ts"
import { replicaOn, everyReplica, n2, readingOf, surveyOf } from "../natsSurvey.ts"

const healthy = surveyOf(() => undefined)

it.for([
  ["file", {}, []],
  ["file", { mem_storage: true }, ["S/C"]],
  ["memory", {}, ["S", "S/C"]]
])("knows what lives only in memory, also without a leader (stream: %s, consumer: %j)", ([storage, config, names]) => {
  for (const isLed of [true, false]) {
    const { groups } = readingOf(
      surveyOf(
        everyReplica((replica) => {
          replica.config.storage = storage
          if (!isLed) delete replica.cluster.leader
          replica.consumer_detail = [{ name: "C", cluster: replica.cluster, config }]
        })
      )
    )
    assert.deepStrictEqual(
      groups.filter(({ isVolatile }) => isVolatile === true).map(({ name }) => name),
      names
    )
  }
})

it.for([
  [0, undefined],
  [1, true],
  [2, undefined]
])("expects an election in a stream without a leader only after a minority has gone (gone: %i)", ([gone, expected]) => {
  const { groups } = readingOf(
    surveyOf((answers) => {
      answers.JSZ = answers.JSZ.slice(0, 3 - gone)
      answers.infos = answers.infos.slice(0, 3 - gone)
      for (const report of answers.JSZ) delete replicaOn(report).cluster.leader
    })
  )
  assert.strictEqual(groups.find(({ name }) => name === "S").isFailingOver, expected)
})

it("shows the storage that is nearer to its limit", () => {
  const { members } = readingOf(surveyOf(({ JSZ }) => (n2(JSZ).data.memory = 1e6)))
  assert.deepStrictEqual(members.map(({ storage }) => storage).slice(0, 2), [
    { usedBytes: 38, limitBytes: 2 ** 30 },
    { usedBytes: 1e6, limitBytes: 2 ** 28 }
  ])
})

it("does not take a proxy for a server's host", () => {
  const proxy = { ...healthy.contacts[0], address: "192.0.2.1:4222" }
  for (const poll of [{ contacts: [proxy] }, { contacts: [proxy, ...healthy.contacts], system: undefined }])
    assert.strictEqual(readingOf({ ...healthy, ...poll }).members[0].host, "127.0.37.1")
})

it.for([true, false])(
  "believes the leaders behind a forwarded port that drops all else (system account: %s)",
  (hasSystem) => {
    const silence = { cause: "timedOut", detail: "no answer" }
    const contacts = [
      { ...healthy.contacts[0], address: "127.0.0.1:4222" },
      ...healthy.contacts.map(({ address }) => ({ address, silence }))
    ]
    const { findings, groups, members } = readingOf({
      ...healthy,
      contacts,
      system: hasSystem ? healthy.system : undefined
    })
    assert.deepStrictEqual(
      members.map(({ isOutOfReach }) => isOutOfReach),
      [undefined, true, true]
    )
    assert.isEmpty([...findings, ...groups.flatMap(({ copies }) => copies).filter(({ state }) => state !== "current")])
  }
)

it("calls it an outage if a cluster that had JetStream comes back without it", () => {
  const core = {
    ...surveyOf(({ infos }) => infos.map((info) => delete info.jetstream)),
    system: undefined,
    streams: { failure: "noJetStream", detail: "" }
  }
  const levelAfter = (before) => {
    const { servers } = remember({ servers: new Map() }, before, readingOf(before), 0)
    const remembered = new Map([...servers].map(([name, { address }]) => [name, address]))
    return readingOf({ ...core, remembered }).findings[0].level
  }
  assert.deepStrictEqual([levelAfter(core), levelAfter(healthy)], ["note", "outage"])
})

it("tries no further port of a healthy cluster, but for the routes' certificates in check", () => {
  const secure = surveyOf(({ VARZ }) => VARZ.map(({ data }) => (data.cluster.tls_required = true)))
  assert.deepStrictEqual(
    [
      [healthy, true],
      [secure, false],
      [secure, true]
    ].map(([poll, readsData]) => planSearch(poll, readingOf(poll), readsData)?.routes.length),
    [undefined, undefined, 3]
  )
})

it("a stream has no position while only its followers have reported", () => {
  const poll = surveyOf((answers) => {
    answers.JSZ = answers.JSZ.filter((report) => replicaOn(report).cluster?.leader !== report.server.name)
  })
  const { leader, position } = readingOf(poll).groups.find(({ name }) => name === "S") ?? {}
  assert.isDefined(leader)
  assert.deepInclude(position, { value: undefined })
})
