import { nats } from "../../../src/engines/nats/engine.ts"
import type { Edit, Suite } from "../Suite.ts"

const reportOf = (reports, name = "n2") => reports.find(({ server }) => server.name === name)
const jsz = ({ look }, name?: string) => reportOf(look.system.jetStream, name).data
const varz = ({ look }) => reportOf(look.system.servers).data

const copiesOf = ({ look }, stream = "ORDERS") =>
  look.system.jetStream.flatMap(({ data, server }) =>
    data.account_details
      .flatMap(({ stream_detail }) => stream_detail ?? [])
      .filter(({ config }) => config.name === stream)
      .map((copy) => ({ copy, name: server.name }))
  )
const eachCopy = (change) => (answers) => copiesOf(answers).forEach(({ copy, name }) => change(copy, name))
const longAgo = "2020-01-01T00:00:00Z"

const ofHealthy: Record<string, Edit> = {
  "api-backlog": (answers) => (jsz(answers).meta_cluster.pending = 9000),
  "server-full": (answers) => (jsz(answers, "n3").storage = 513e6),
  "server-nearly-full": (answers) => (jsz(answers).storage = 500e6),
  "account-nearly-full": ({ look }) => (look.limits.storage = 15e6),
  "limit-of-streams": ({ look }) => (look.limits.limits.max_streams = 2),
  "limit-of-connections": (answers) => (varz(answers).connections = 65_000),
  "slow-consumers": (answers) => (varz(answers).slow_consumers = 3),
  "certificate-expires": (answers) => (varz(answers).tls_cert_not_after = varz(answers).start),
  downgraded: ({ look }) => (look.streams.unsupported = { TIMERS: "unsupported - required API level: 2" }),
  "stream-unknown-to-the-cluster": ({ look }) =>
    (look.streams.found = look.streams.found.filter(({ config }) => config.name !== "LOGS")),
  "removed-server-runs": ({ look }) => {
    const info = { ...look.entry, server_name: "n4", server_id: "N4", connect_urls: [] }
    look.contacts.push({ address: "127.0.1.4:7040", info })
    for (const { data } of look.system.servers) data.remotes = 3
  },
  "gateway-missing-on-one-server": ({ look }) =>
    look.system.servers.forEach(({ data, server }) => (data.gateway = server.name === "n2" ? {} : { port: 7222 })),
  "health-check-unanswered": ({ look }) =>
    (look.system.health = look.system.health.filter(({ server }) => server.name !== "n2")),
  "shared-store": (answers) => {
    const { look } = answers
    for (const name of ["n1", "n2"]) jsz(answers, name).config.store_dir = "/tmp/nats/jetstream"
    const moved = JSON.stringify(look.contacts).replaceAll("127.0.1.2:", "127.0.1.1:")
    look.contacts = JSON.parse(moved)
  },
  "default-store": (answers) => (jsz(answers).config.store_dir = "/tmp/nats/jetstream"),
  "rare-syncs": ({ look }) => look.system.jetStream.forEach(({ data }) => (data.config.sync_interval = 3600e9)),
  "no-raft-group": eachCopy((copy, name) => (copy.cluster = { leader: name })),
  "too-few-replicas": eachCopy(({ config }) => (config.num_replicas = 5)),
  "damaged-files": eachCopy(({ state }, name) => name === "n2" && (state.lost = { msgs: [1] })),
  "copies-differ": eachCopy(({ cluster, state }, name) => {
    const last = name === (cluster.leader === "n2" ? "n1" : "n2") ? 8 : 9
    Object.assign(state, { last_seq: last, messages: last, last_ts: longAgo })
  }),
  "consumer-ahead": eachCopy(({ consumer_detail: [consumer], state }) => {
    state.last_ts = longAgo
    consumer.delivered = { consumer_seq: 99, stream_seq: 99 }
  })
}

const routeCertificate =
  (change: object): Edit =>
  ({ search }) =>
    Object.assign(search.routes.find(({ address }) => address.startsWith("127.0.1.2")).chain[0], change)

/** An edit of every look of an inspection. */
const inLooks =
  (edit): Edit =>
  ({ later, look }) =>
    [look, later].forEach((one) => one && edit(one))

/**
 * Where the list of streams is incomplete, or a server runs apart from the rest, the same fault has a vaguer code
 * without the right.
 */
const whereAllIsSeen =
  (edit): Edit =>
  (answers) => {
    const { look, search } = answers
    const isApart = ({ info }) => info && !reportOf(look.system?.jetStream ?? [], info.server_name)
    if (look.streams.silent?.length !== 0) return
    if ([...look.contacts, ...(search?.clients ?? [])].some(isApart)) return
    inLooks(edit)(answers)
    if (search) delete answers.search
  }

export const natsSuite: Suite = {
  kind: nats,
  folders: ["nats"],
  edits: {
    ...Object.fromEntries(Object.entries(ofHealthy).map(([name, edit]) => [name, ["nats/healthy", edit]])),
    "without-jetstream-and-route-ports-hidden": [
      "nats/healthy-without-jetstream",
      ({ search }) =>
        (search.routes = search.routes.map(({ address }) => ({
          address,
          chain: [],
          silence: { cause: "refused", detail: "" }
        })))
    ],
    "others-not-advertised": [
      "nats/healthy-without-jetstream-without-the-system-account",
      ({ look }) => {
        look.contacts.length = 1
        for (const info of [look.entry, look.contacts[0].info]) delete info.connect_urls
        delete look.heardBy
      }
    ],
    "route-certificate-expired": ["nats/healthy-with-tls-on-routes", routeCertificate({ toMillis: 1 })],
    "route-certificate-of-another-ca": [
      "nats/route-certificate-copied-to-all-servers",
      routeCertificate({ isForOtherHost: false, signer: "other" })
    ],
    "route-certificate-not-yet-valid": [
      "nats/route-certificate-copied-to-all-servers",
      routeCertificate({ isForOtherHost: false, fromMillis: 4e12, toMillis: 5e12 })
    ],
    "route-certificate-not-for-clients": [
      "nats/route-certificate-copied-to-all-servers",
      routeCertificate({ isForOtherHost: false, lacksUsage: true })
    ]
  },
  reorder: (answers) => {
    inLooks((look) => {
      const [given, ...others] = look.contacts
      look.contacts = [given, ...others.toReversed()]
      for (const list of [look.heardBy, ...Object.values(look.system ?? {})]) list?.reverse()
    })(answers)
    for (const list of [answers.search?.routes, answers.search?.clients]) list?.reverse()
  },
  withoutRight: {
    "the system account": whereAllIsSeen((look) => delete look.system),
    "$SYS.REQ.SERVER.PING.VARZ": whereAllIsSeen(({ system }) => system && (system.servers = [])),
    "$SYS.REQ.SERVER.PING.HEALTHZ": inLooks(({ system }) => system && (system.health = [])),
    "$SYS.REQ.ACCOUNT.PING.STATZ": inLooks((look) => look.heardBy && (look.heardBy = [])),
    "$JS.API.INFO": inLooks((look) => look.limits && delete look.limits)
  },
  withExpiringCertificate:
    (member) =>
    ({ atMillis, look }) => {
      const report = reportOf(look.system?.servers ?? [], member)
      if (report) report.data.tls_cert_not_after = new Date(atMillis + 86_400_000).toISOString()
    }
}
