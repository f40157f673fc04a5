/** Servers of one cluster that should be alike, and differ in what matters after a failover or a restart. */
import {
  type Detection,
  type Difference,
  differences,
  type MemberSettings,
  type Rule,
  rule
} from "@coterie/election/rules"

import type { ServerInfo } from "../../greeting.ts"
import type { JetStreamReport, ServerReport } from "../../reports.ts"
import { meanSizeOf } from "../assets.ts"
import type { NatsFacts } from "../facts.ts"
import { routedServers } from "../servers.ts"
import { namesOf } from "../words.ts"

/** What one server has said about itself, as far as it could be asked. */
interface Server {
  readonly name: string
  readonly info: ServerInfo | undefined
  readonly jsz: JetStreamReport["data"] | undefined
  readonly varz: ServerReport["data"] | undefined
}

/** The members of the entry's cluster. Other clusters of a supercluster may differ by design. */
const serversOf = (facts: NatsFacts): ReadonlyArray<Server> => {
  const { contacts, entry, members, system, turnedOff } = facts
  // After a login, a server shows the account's `max_payload` if that is lower than its own.
  const greetings = routedServers({
    ...facts,
    contacts: contacts.filter(({ silence }) => silence === undefined)
  })
  return members
    .filter(({ name }) => !turnedOff.includes(name))
    .map(({ name }) => {
      const isIts = ({ server }: JetStreamReport | ServerReport) =>
        server.name === name && server.cluster === entry?.cluster
      return {
        name,
        info: greetings.find(({ server_name }) => server_name === name),
        jsz: system?.jetStream.find(isIts)?.data,
        varz: system?.servers.find(isIts)?.data
      }
    })
}

const onOrOff = (isOn: boolean | undefined): string => (isOn === true ? "on" : "off")

const settingsOf = ({ info, jsz, name, varz }: Server): MemberSettings => ({
  name,
  settings: {
    ...(info && {
      version: info.version,
      max_payload: info.max_payload?.toString(),
      tls: info.tls_required === true ? "required" : info.tls_available === true ? "optional" : "off",
      "tls.verify": info.tls_required === true ? onOrOff(info.tls_verify) : undefined
    }),
    ...(varz && {
      max_connections: varz.max_connections?.toString(),
      websocket: onOrOff(varz.websocket?.port !== undefined),
      mqtt: onOrOff(varz.mqtt?.port !== undefined),
      gateway: varz.gateway?.port === undefined ? "missing" : "set"
    }),
    ...(jsz && jetStreamSettingsOf(jsz))
  }
})

const jetStreamSettingsOf = ({ config, limits }: JetStreamReport["data"]): MemberSettings["settings"] => ({
  ...(config && {
    sync_interval: config.sync_always === true ? "always" : `${(config.sync_interval ?? 0) / 1e9} s`,
    unique_tag: config.unique_tag ?? "not set"
  }),
  ...(limits && {
    max_ha_assets: String(limits.max_ha_assets ?? "not set"),
    max_ack_pending: String(limits.max_ack_pending ?? "not set")
  })
})

/** A difference, and whose clients it refuses. */
type Unlike = Detection & Difference & { readonly victim?: string | undefined }

const harmless = (difference: Difference): Unlike => ({
  ...difference,
  members: difference.odd,
  subject: difference.setting
})

/**
 * The servers whose value is `isTooLittle` could not take over the others' clients. They may restart, to get the right
 * value.
 */
const refusing = (difference: Difference, victim: string, isTooLittle: (value: string) => boolean): Unlike => {
  const short = difference.sides.filter(({ value }) => isTooLittle(value))
  return short.length === 0 || short.length === difference.sides.length
    ? harmless(difference)
    : {
        ...harmless(difference),
        members: short.flatMap(({ members }) => members).toSorted(),
        level: "problem",
        impairs: "copy",
        victim
      }
}

const describe = ({ setting, sides }: Difference): string =>
  `${setting} is ${sides
    .toReversed()
    .map(({ members, value }) => `${value} on ${namesOf(members)}`)
    .join(", but ")}`

/** A stored message also counts its subject and its framing. */
const overheadBytes = 1024

const judgePayload = (difference: Difference, { ledStreams }: NatsFacts): Unlike => {
  const [largest] = [...ledStreams.values()].toSorted((a, b) => meanSizeOf(b.stream) - meanSizeOf(a.stream))
  return largest === undefined
    ? harmless(difference)
    : refusing(difference, largest.name, (max) => Number(max) + overheadBytes < meanSizeOf(largest.stream))
}

const judgeSetting = (difference: Difference, facts: NatsFacts): Unlike => {
  if (difference.setting === "max_payload") return judgePayload(difference, facts)
  return difference.setting === "gateway"
    ? refusing(difference, "the other clusters", (value) => value === "missing")
    : harmless(difference)
}

const settingsDiffer = rule({
  code: "nats.settingsDiffer",
  level: "note",
  isWaivable: true,
  detect: (facts: NatsFacts) =>
    differences(serversOf(facts).map(settingsOf)).map((difference) => judgeSetting(difference, facts)),
  summary: describe,
  remedy: ({ members, setting, victim }) => {
    if (victim === undefined) return "unless a rolling change is under way, give all servers the same"
    return setting === "gateway"
      ? `give ${namesOf(members)} the others' gateway block, and restart: messages that are published there do not reach ${victim}`
      : `raise it on ${namesOf(members)}: publishers that connect there cannot send messages as large as those of stream ${victim}`
  },
  page: {
    meaning:
      "The servers of a cluster differ in something that clients meet when they move to another server, or when another server leads. Every rolling change does that, so this is a note. It is a problem if a server's `max_payload` is below the mean size of a stream's messages, or if a server lacks the `gateway` block that others of its cluster have.",
    seen: "The greetings show the version, `max_payload`, `tls` and `tls.verify`. The system account adds `max_connections`, the `websocket`, `mqtt` and `gateway` listeners, `sync_interval`, `unique_tag`, `max_ha_assets` and `max_ack_pending`.",
    remedy:
      "Finish the rolling change, or give all servers the same value. The server that needs the change may restart."
  }
})

/** An account without a limit reports 2^64. */
const limitOf = (bytes: number | undefined): string | undefined =>
  bytes === undefined ? undefined : bytes >= 2 ** 63 ? "unlimited" : String(bytes)

const accountLimits = [
  { key: "max_file", limit: "reserved_storage", used: "storage" },
  { key: "max_mem", limit: "reserved_memory", used: "memory" }
] as const

const findUnlikeAccounts = (facts: NatsFacts): ReadonlyArray<Unlike> => {
  // With a resolver, a server loads an account only when it needs it.
  const servers = serversOf(facts).flatMap(({ jsz, name, varz }) =>
    jsz === undefined || jsz.disabled === true || varz === undefined || (varz.trusted_operators_claim ?? []).length > 0
      ? []
      : [{ name, accounts: new Map((jsz.account_details ?? []).map((account) => [account.id, account])) }]
  )
  return [...new Set(servers.flatMap(({ accounts }) => [...accounts.keys()]))].flatMap((id) => {
    const all = servers.flatMap(({ accounts }) => accounts.get(id) ?? [])
    const compare = (key: string, valueOf: (account: (typeof all)[number] | undefined) => string | undefined) =>
      differences(
        servers.map(({ accounts, name }) => ({
          name,
          settings: { [`${key} of the account ${id}`]: valueOf(accounts.get(id)) }
        }))
      )
    const hasStreams = all.some(({ stream_detail }) => (stream_detail ?? []).length > 0)
    const ofJetStream = compare("jetstream", (account) => onOrOff(account !== undefined)).map((difference) =>
      refusing(difference, id, (value) => hasStreams && value === "off")
    )
    return ofJetStream.concat(
      accountLimits.flatMap(({ key, limit, used }) =>
        compare(key, (account) => limitOf(account?.[limit])).map((difference) =>
          refusing(difference, id, (max) => all.some((account) => (account[used] ?? 0) > Number(max)))
        )
      )
    )
  })
}

const accountsDiffer = rule({
  code: "nats.accountsDiffer",
  level: "note",
  detect: findUnlikeAccounts,
  summary: describe,
  remedy: ({ members, victim }) =>
    victim === undefined
      ? "unless a rolling change is under way, give all servers the same accounts"
      : `the account's streams would not work on ${namesOf(members)}; configure the account there as on the other servers, and reload`,
  page: {
    meaning:
      "An account has JetStream on some servers only, or has different storage limits. Every rolling change does that, so this is a note. It is a problem if the account has streams and a server lacks it, or if it stores more than a server's limit allows: that server would refuse its messages as a leader.",
    seen: "Each server lists its accounts in `JSZ`, which needs the system account. Accounts that come from a resolver are not compared.",
    remedy: "Give every server the same `accounts` block, and reload. The server that needs the change may restart."
  }
})

const otherDomain = rule({
  code: "nats.otherDomain",
  level: "problem",
  explains: ["copy.cutOff", "copy.behind"],
  detect: (facts: NatsFacts) =>
    differences(
      routedServers(facts)
        .filter(({ jetstream }) => jetstream === true)
        .map(({ domain = "", server_name }) => ({ name: server_name, settings: { domain } }))
    ).flatMap(({ sides: [, ...rare] }) =>
      rare.flatMap(({ members, value }) => members.map((name) => ({ members: [name], domain: value })))
    ),
  summary: ({ domain, members }) =>
    `${namesOf(members)} has ${domain === "" ? "no JetStream domain" : `the JetStream domain ${domain}`}, unlike other servers of its cluster`,
  remedy: "give them all the same jetstream.domain",
  page: {
    meaning:
      "The servers of a cluster have different JetStream domains. A request that names a domain reaches only the servers that have it.",
    seen: "Their greetings name the domain.",
    remedy: "Give them all the same `jetstream.domain`."
  }
})

export const settingRules: ReadonlyArray<Rule<NatsFacts>> = [otherDomain, settingsDiffer, accountsDiffer]
