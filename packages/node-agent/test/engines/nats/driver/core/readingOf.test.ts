/** The rules, each on recorded answers in which only its fault is changed. */
import { assert, it } from "@effect/vitest"

import { present } from "../../../../../../election/test/support/present.ts"
import { nameOfPeer } from "../../../../../src/engines/nats/driver/peerNames.ts"
import type { JetStreamReport } from "../../../../../src/engines/nats/driver/reports.ts"
import { type Answers, replicaOn, everyReplica, idle, levelsOf, n2, old, readingOf, surveyOf } from "../natsSurvey.ts"

const storage =
  (share: number) =>
  ({ JSZ }: Answers) =>
    (n2(JSZ).data.storage = share * present(n2(JSZ).data.config?.max_storage))

const withConsumer = (fields: object) =>
  everyReplica(
    (replica) => (idle(replica).consumer_detail = [{ name: "C", cluster: present(replica.cluster), ...fields }])
  )
const unhealthy =
  (error: string) =>
  ({ HEALTHZ }: Answers) =>
    (n2(HEALTHZ).data.errors = [{ error: `JetStream stream 'APP > S' is not current: ${error}` }])
const neverFed = (leader_since: string) =>
  everyReplica((replica) =>
    Object.assign(replica, { mirror: { name: "O", active: -1 }, cluster: { ...replica.cluster, leader_since } })
  )
const cut = (...ends: Answers["infos"]) => {
  for (const end of ends)
    end.connect_urls = present(end.connect_urls).filter(
      (url) => !ends.some((other) => other !== end && url.startsWith(other.host))
    )
}

/** Leaves `S` on one server, whose clock says that it started so long ago, and out of the cluster's list. */
const unlisted = (uptimeMillis: number) => (answers: Answers) => {
  answers.list.streams = []
  const replica = replicaOn(n2(answers.JSZ))
  Object.assign(replica, { cluster: { leader: "n2" }, config: { ...replica.config, num_replicas: 1 } })
  replica.state.messages = 1
  for (const { data, server } of answers.JSZ) if (server.name !== "n2") delete data.account_details[0].stream_detail
  n2(answers.VARZ).data.start = "2026-01-01T00:00:00Z"
  n2(answers.VARZ).server.time = new Date(Date.UTC(2026, 0) + uptimeMillis).toISOString()
}

const faults: ReadonlyArray<readonly [string, (answers: Answers) => unknown]> = [
  ["", () => undefined],
  ["problem nats.serverFull", storage(1.01)],
  ["problem nats.serverNearlyFull", storage(0.95)],
  ["problem nats.jetStreamOff", ({ JSZ }) => (n2(JSZ).data.disabled = true)],
  ["problem nats.apiBacklog", ({ JSZ }) => (present(n2(JSZ).data.meta_cluster).pending = 9000)],
  [
    "problem nats.connectionLimit",
    ({ VARZ }) => (n2(VARZ).data.connections = 0.95 * present(n2(VARZ).data.max_connections))
  ],
  ["problem nats.certificateExpires", ({ VARZ }) => (n2(VARZ).data.tls_cert_not_after = present(n2(VARZ).server.time))],
  [
    "problem nats.unhealthy",
    ({ HEALTHZ }) => (n2(HEALTHZ).data.errors = [{ error: "stream write error: no space left on device" }])
  ],
  ["problem nats.duplicateName", ({ infos }) => infos.push({ ...n2(infos), server_id: "OTHER", port: 1 })],
  ["problem nats.noRoute", ({ infos }) => cut(n2(infos), present(infos[2]))],
  ["problem nats.noRoute", ({ VARZ }) => (n2(VARZ).data.remotes = 1)],
  ["problem nats.leafDown", ({ VARZ }) => (n2(VARZ).data.leaf = { remotes: [{}] })],
  ["note nats.slowConsumers", ({ VARZ }) => (n2(VARZ).data.slow_consumers = 1)],
  ["note nats.consumerPaused", withConsumer({ paused: true })],
  ["note nats.consumerBlocked", withConsumer({ config: { max_ack_pending: 3 }, num_ack_pending: 3, num_pending: 1 })],
  ["problem nats.consumerAhead", withConsumer({ ack_floor: { stream_seq: 20 } })],
  ["problem nats.sourceBroken", everyReplica((replica) => (idle(replica).sources = [{ name: "S", seq: 20 }]))],
  [
    "problem nats.storageReserved",
    ({ JSZ }) => (n2(JSZ).data.reserved_storage = present(n2(JSZ).data.config?.max_storage))
  ],
  [
    "note nats.storageReserved",
    ({ JSZ }) => (n2(JSZ).data.reserved_storage = 0.95 * present(n2(JSZ).data.config?.max_storage))
  ],
  ["problem nats.unhealthy", unhealthy("stream assignment error: error creating store for stream")],
  ["note nats.unhealthy", unhealthy("group node missing")],
  ["", unhealthy("stream catching up")],
  ["problem nats.otherDomain", ({ infos }) => (n2(infos).domain = "x")],
  [
    "problem nats.consumerLimit",
    everyReplica(({ config, state }) => (config.max_consumers = state.consumer_count = 2))
  ],
  [
    "problem nats.consumerBlocked",
    withConsumer({
      ...old,
      config: { max_ack_pending: 3 },
      num_ack_pending: 3,
      num_pending: 1,
      num_redelivered: 3
    })
  ],
  [
    "problem nats.consumerAhead",
    everyReplica(
      (replica) =>
        (replica.consumer_detail = [
          {
            ...old,
            name: "C",
            cluster: present(replica.cluster),
            delivered: { consumer_seq: 20, stream_seq: 20 }
          }
        ])
    )
  ],
  ["", withConsumer({ delivered: { consumer_seq: 0, stream_seq: 20 } })],
  ["problem nats.sourceBroken", neverFed("2020-01-01T00:00:00Z")],
  ["note nats.sourceBroken", neverFed("2100-01-01T00:00:00Z")],
  [
    "outage nats.renamed",
    ({ JSZ }) =>
      JSZ.map(({ data }) => (data.meta_cluster = { cluster_size: 3, replicas: [{ name: "k3VxQ0aB", offline: true }] }))
  ],
  [
    "note nats.notMember",
    ({ infos, VARZ }) => [
      infos.push({ ...n2(infos), server_name: "n4", port: 1 }),
      VARZ.map(({ data }) => (data.remotes = 3))
    ]
  ],
  ["outage nats.orphaned", unlisted(8000)],
  // Such a stream was created or deleted between the two answers.
  ["", unlisted(600_000)],
  ["problem nats.streamLimit", ({ account }) => (account.limits = { max_streams: 1 })],
  ["note nats.streamSealed", everyReplica(({ config }) => (config.sealed = true))],
  ["problem nats.tooFewReplicas", everyReplica(({ config }) => (config.num_replicas = 5))],
  ["problem nats.lostMessages", ({ JSZ }) => (replicaOn(n2(JSZ)).state.lost = { msgs: [1] })],
  ["problem nats.sourceBroken", everyReplica((replica) => (replica.mirror = { name: "ORIGIN", active: 12e9 }))],
  [
    "problem nats.copiesDiffer",
    (answers) => {
      everyReplica(idle)(answers)
      replicaOn(
        present(answers.JSZ.find((report) => replicaOn(report).cluster?.leader !== report.server.name))
      ).state.last_seq = 0
    }
  ]
]

it.for(faults)("finds [%s], and nothing else", ([expected, change]) => {
  const { findings } = readingOf(surveyOf(change))
  assert.strictEqual(findings.map(({ code, level }) => `${level} ${code}`).join(), expected)
})

it.for([
  ["stream write error: expected sequence does not match store", true],
  ["stream assignment error: error creating store for stream", false]
] as const)("suspects a full disk after %s: %s", ([error, isSuspect]) => {
  const [finding] = readingOf(surveyOf(unhealthy(error))).findings
  assert.strictEqual(finding?.remedy?.includes("free space"), isSuspect)
})

it("does not believe a server that started cut off, and calls itself the only holder of a replicated stream", () => {
  const { findings, groups } = readingOf({
    ...surveyOf((answers) => {
      const alone = n2(answers.JSZ)
      answers.JSZ = [alone]
      alone.data.meta_cluster = { cluster_size: 3 }
      replicaOn(alone).cluster = { leader: "n2" }
    }),
    streams: { failure: "noAnswer", detail: "no answer" }
  })
  assert.notInclude(
    findings.map(({ code }) => code),
    "nats.tooFewReplicas"
  )
  assert.isUndefined(groups.find(({ name }) => name === "S")?.leader)
})

it("names every server when all have turned JetStream off, and calls none a removed one", () => {
  const { findings } = readingOf({
    ...surveyOf(({ HEALTHZ, infos, JSZ }) => {
      for (const info of infos) delete info.jetstream
      for (const report of JSZ) report.data = { disabled: true }
      for (const { data } of HEALTHZ) data.errors = [{ error: "JetStream not enabled (10076)" }]
    }),
    streams: { failure: "noAnswer", detail: "no answer" }
  })
  assert.sameMembers(
    findings.map(({ code, members }) => [code, ...members].join(" ")),
    ["nats.noList", "nats.jetStreamOff n1", "nats.jetStreamOff n2", "nats.jetStreamOff n3"]
  )
})

it("takes a server for down as soon as it is no longer advertised, though a leader has just heard from it", () => {
  const survey = surveyOf(() => undefined)
  const leader = "found" in survey.streams ? survey.streams.found[0]?.cluster?.leader : undefined
  const gone = leader === "n3" ? "n2" : "n3"
  const contacts = survey.contacts.filter(({ info }) => info?.server_name !== gone)
  const { members } = readingOf({ ...survey, contacts, system: undefined })
  assert.deepStrictEqual(
    members.flatMap(({ name, silence }) => (silence === undefined ? [] : [name])),
    [gone]
  )
})

it("offers to remove servers only for a group whose replicas are all down", () => {
  const cluster = { replicas: [{ name: "gone", offline: true }] }
  const lost = { name: "", config: { durable_name: "C" }, cluster }
  const { groups } = readingOf({
    ...surveyOf(() => undefined),
    system: undefined,
    consumers: new Map([["S", { found: [lost], silent: ["C"], unsupported: {} }]])
  })
  assert.deepStrictEqual(
    groups.filter(({ recovery }) => recovery?.includes("peer-remove") === true).map(({ name }) => name),
    ["S/C"]
  )
})

it("names a consumer whose only server is down, once", () => {
  const offline = {
    name: "",
    config: { durable_name: "C" },
    cluster: { replicas: [{ name: "n2", offline: true }] }
  }
  const listing = { found: [offline], silent: ["C"], unsupported: {} }
  const { findings, groups } = readingOf({
    ...surveyOf(() => undefined),
    system: undefined,
    consumers: new Map([["S", listing]])
  })
  assert.deepStrictEqual([groups.at(-1)?.name, findings], ["S/C", []])
})

it.for([
  ["2020-01-02T00:00:00Z", []],
  ["2020-01-04T00:00:00Z", ["nats.sourceBroken"]]
] as const)("asks whether a stream has copied anything since its source was created at %s", ([created, codes]) => {
  const survey = surveyOf(() => undefined)
  const stream = present("found" in survey.streams ? survey.streams.found[0] : undefined)
  const named = (name: string, last_seq: number) => ({
    ...stream,
    ts: "2021-01-01T00:00:00Z",
    config: { ...stream.config, name, subjects: [] },
    state: { ...stream.state, last_seq, last_ts: "2020-01-03T00:00:00Z" }
  })
  const found = [
    { ...named("SRC", 4), created },
    { ...named("DEST", 9), created: "2020-01-01T00:00:00Z", sources: [{ name: "SRC" }] }
  ]
  const { findings } = readingOf({
    ...survey,
    system: undefined,
    streams: { found, silent: [], unsupported: {} }
  })
  assert.deepStrictEqual(
    findings.map(({ code }) => code),
    [...codes]
  )
})

it("takes a server whose routes hang for cut off, and not the majority that it cannot hear", () => {
  const { findings, groups } = readingOf(
    surveyOf((answers) => {
      const alone = n2(answers.JSZ)
      answers.JSZ = [alone]
      alone.data.meta_cluster = { cluster_size: 3 }
      replicaOn(alone).cluster = {
        replicas: [
          { name: "n1", offline: true },
          { name: "n3", offline: true }
        ]
      }
    })
  )
  assert.deepStrictEqual([findings[0]?.code, groups], ["nats.isolated", []])
})

const timedOut = { failure: "noAnswer", detail: "no answer" } as const

it("reports an outage when the streams are not listed while a server is down, since that server may hold an only replica", () => {
  const { findings, groups } = readingOf({
    ...surveyOf((answers) => {
      const holder = replicaOn(n2(answers.JSZ)).cluster?.leader
      const dead = present(answers.JSZ.find((report) => !leads(report) && report.server.name !== holder)).server.name
      answers.JSZ = answers.JSZ.filter(({ server }) => server.name !== dead)
      answers.infos = answers.infos.filter(({ server_name }) => server_name !== dead)
    }),
    streams: timedOut
  })
  assert.isTrue(groups.every(({ leader }) => leader !== undefined))
  assert.deepInclude(
    findings.map(({ code, level }) => [code, level]),
    ["nats.noList", "outage"]
  )
})

it.for([
  ["noAnswer", ["nats.noList"], false],
  ["forbidden", [], true],
  ["deleted", [], false]
] as const)("does not pass over consumers that were not listed (%s)", ([failure, codes, isUnchecked]) => {
  const { findings, unchecked } = readingOf({
    ...surveyOf(() => undefined),
    system: undefined,
    consumers: new Map([["S", { ...timedOut, failure }]])
  })
  assert.deepStrictEqual(
    [findings.map(({ code }) => code), unchecked.some(({ what }) => what === "the consumers")],
    [[...codes], isUnchecked]
  )
})

it("says that a server without any route shows only its own view", () => {
  const survey = surveyOf(({ infos }) => cut(...infos))
  const { findings } = readingOf({
    ...survey,
    contacts: survey.contacts.slice(0, 1),
    system: undefined,
    streams: { failure: "noMetaLeader", detail: "" }
  })
  assert.deepStrictEqual(
    findings.map(({ code, members }) => [code, members]),
    [["nats.isolated", ["n1"]]]
  )
})

it("does not take the servers that have met for all voters of the meta group", () => {
  const survey = surveyOf((answers) => {
    for (const { data } of answers.JSZ) data.meta_cluster = { cluster_size: 7 }
  })
  const { findings, groups } = readingOf({ ...survey, streams: { failure: "noMetaLeader", detail: "" } })
  assert.deepStrictEqual(
    groups.map(({ name }) => name),
    ["S"]
  )
  assert.deepStrictEqual(
    findings.map(({ summary }) => summary),
    ["there is no meta leader at n1, n2 and n3; the meta group expects 7 servers"]
  )
})

it("believes the leaders where the servers advertise no addresses", () => {
  const survey = surveyOf(({ infos }) => delete present(infos[0]).connect_urls)
  const { members } = readingOf({ ...survey, contacts: survey.contacts.slice(0, 1), system: undefined })
  assert.deepStrictEqual(
    members.map(({ silence }) => silence),
    [undefined, undefined, undefined]
  )
})

it.for([true, false])("finds the server whose client port is closed to us (system account: %s)", (hasSystem) => {
  const survey = surveyOf(() => undefined)
  const silence = { cause: "timedOut", detail: "no answer" } as const
  const contacts = survey.contacts.with(1, { ...n2(survey.contacts), info: undefined, silence })
  const { groups, members } = readingOf({
    ...survey,
    contacts,
    system: hasSystem ? survey.system : undefined
  })
  assert.deepInclude(n2(members), { name: "n2", silence, isReachedByPeers: true })
  // It may be out of file descriptors, and then cannot vote.
  const copies = groups.flatMap((group) => (group.rule === "quorum" ? group.copies : []))
  assert.deepStrictEqual(
    new Set(copies.map(({ member, state }) => `${member} ${state}`)),
    new Set(["n1 current", "n2 unknown", "n3 current"])
  )
})

const leads = ({ data, server }: JetStreamReport) => data.meta_cluster?.leader === server.name

it("names a dead server once, though the meta leader has forgotten its name", () => {
  let dead = ""
  const { members } = readingOf(
    surveyOf((answers) => {
      const holder = replicaOn(present(answers.JSZ[0])).cluster?.leader
      const peer = present(answers.JSZ.find(leads)?.data.meta_cluster?.replicas?.find((one) => one.name !== holder))
      dead = peer.name
      peer.name = `Server name unknown at this time (peerID: ${peer.peer})`
      answers.JSZ = answers.JSZ.filter(({ server }) => server.name !== dead)
      answers.infos = answers.infos.filter(({ server_name }) => server_name !== dead)
    })
  )
  assert.deepStrictEqual(
    members.filter(({ silence }) => silence !== undefined).map(({ name }) => name),
    [dead]
  )
})

it("does not advise to consume from a full stream that keeps what was consumed", () => {
  const { findings } = readingOf(
    surveyOf(everyReplica(({ config, state }) => Object.assign(config, { discard: "new", max_msgs: state.messages })))
  )
  assert.match(findings[0]?.remedy ?? "", /^raise .*only with workqueue or interest retention$/)
})

it("names a server that runs, though no leader has a route to it", () => {
  const survey = surveyOf(({ list }) => {
    for (const peer of present(list.streams[0]?.cluster?.replicas))
      Object.assign(peer, { name: `Server name unknown at this time (peerID: ${peer.peer})`, offline: true })
  })
  const { members } = readingOf({ ...survey, system: undefined })
  assert.deepStrictEqual(
    members.map(({ name }) => name),
    ["n1", "n2", "n3"]
  )
})

it.for([true, false])("believes in a leader that sends no report only if it runs (runs: %s)", (isRunning) => {
  let leader: string | undefined
  const { groups } = readingOf(
    surveyOf((answers) => {
      leader = replicaOn(n2(answers.JSZ)).cluster?.leader
      answers.JSZ = answers.JSZ.filter(({ server }) => server.name !== leader)
      if (!isRunning) answers.infos = answers.infos.filter(({ server_name }) => server_name !== leader)
    })
  )
  assert.strictEqual(groups.find(({ name }) => name === "S")?.leader, isRunning ? leader : undefined)
})

it("counts a dead server once if some servers know its name, and others only its peer id", () => {
  const { members } = readingOf(
    surveyOf(({ JSZ }) =>
      JSZ.map(({ data }, index) => {
        const dead = { name: index === 0 ? "old" : "", peer: "k3VxQ0aB", offline: true }
        return (data.meta_cluster = { cluster_size: 4, replicas: [dead] })
      })
    )
  )
  assert.sameMembers(
    members.map(({ name }) => name),
    ["n1", "n2", "n3", "old"]
  )
})

it("says that it cannot see a store_dir that was deleted under a running server", () =>
  assert.match(
    readingOf(surveyOf(() => undefined))
      .unchecked.map(({ what }) => what)
      .join(),
    /store_dir/
  ))

it("does not take the servers that run for a quorum of a meta group that has fewer peers", () => {
  const survey = surveyOf(({ JSZ }) =>
    JSZ.map(({ data }) => (data.meta_cluster = { cluster_size: 3, replicas: [{ name: "old", offline: true }] }))
  )
  const { findings, groups } = readingOf({ ...survey, streams: { failure: "noMetaLeader", detail: "" } })
  assert.strictEqual(groups[0]?.rule, "vote")
  assert.includeMembers(
    findings.map(({ code }) => code),
    ["nats.noMetaLeader", "nats.renamed"]
  )
})

it("takes a failed health check for a problem once a second survey shows it again", () => {
  const survey = surveyOf(unhealthy("group node missing"))
  assert.deepStrictEqual(levelsOf(survey, survey), ["problem nats.unhealthy copy n2"])
})

it("allows no stop, but sees no outage, when no time was left to list consumers", () => {
  const consumers = new Map([["S", { failure: "noTime", detail: "" } as const]])
  assert.deepStrictEqual(levelsOf({ ...surveyOf(() => undefined), system: undefined, consumers }), [
    "note nats.noList view n1 n2 n3"
  ])
})

it("does not miss the servers of another cluster of a supercluster, which are never advertised", () => {
  const survey = surveyOf(({ list }) => {
    list.streams.push({
      ...present(list.streams[0]),
      cluster: { name: "far", leader: "f1", replicas: [{ name: "f2", current: true, active: 1e6 }] }
    })
  })
  assert.isTrue(readingOf({ ...survey, system: undefined }).members.every(({ silence }) => silence === undefined))
})

it("takes a stream that is listed without a server for one that does not answer", () => {
  const survey = surveyOf(({ list }) => (present(list.streams[0]).cluster = { name: "c" }))
  const { findings, groups } = readingOf({ ...survey, system: undefined })
  assert.deepStrictEqual([findings.map(({ summary }) => summary), groups.length], [["stream S is not answering"], 1])
})

it.for([
  ["44jzkV9D", "n1", "n2"],
  ["yrzKKRBu", "nats-0", "nats-1"],
  ["44jzkV9D", "east", "44jzkV9D"]
] as const)("derives the name of peer %s from %s", ([id, known, name]) =>
  assert.strictEqual(nameOfPeer(id, [known]), name)
)

it.for([0, 1])("finds consumers whose only server is gone (listed: %i)", (count) => {
  const { findings } = readingOf(
    surveyOf((answers) => {
      const holder = replicaOn(n2(answers.JSZ)).cluster?.leader
      const dead = present(answers.JSZ.find((report) => !leads(report) && report.server.name !== holder)).server.name
      answers.JSZ = answers.JSZ.filter(({ server }) => server.name !== dead)
      answers.infos = answers.infos.filter(({ server_name }) => server_name !== dead)
      present(answers.list.streams[0]).state.consumer_count = count
    })
  )
  assert.strictEqual(findings.filter(({ code }) => code === "nats.noAnswer").length, count)
})
