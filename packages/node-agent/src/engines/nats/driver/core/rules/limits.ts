/** Limits on the number of streams, consumers and connections. */
import { rule, type Rule } from "@coterie/election/rules"

import type { NatsFacts } from "../facts.ts"
import { isFull } from "../servers.ts"
import { namesOf, subjectOf } from "../words.ts"
import { perStream } from "./perStream.ts"
import { nearly, tiersOf } from "./space.ts"

const streamLimit = rule({
  code: "nats.streamLimit",
  level: "problem",
  detect: (facts: NatsFacts) =>
    tiersOf(facts).flatMap(({ owner, usage: { limits, streams = 0 } }) => {
      const max = limits?.max_streams ?? 0
      return max > 0 && streams >= max ? [{ members: [], subject: owner, max }] : []
    }),
  summary: ({ max, subject }) => `${subject} has reached its limit of ${max} streams, so new ones are refused`,
  remedy: "raise the account's limit, or delete what you can spare",
  page: {
    meaning: "The account has as many streams as its `max_streams` allows, so new ones are refused.",
    seen: "`$JS.API.INFO` shows the count and the limit.",
    remedy: "Raise the account's limit, or delete streams that you can spare."
  }
})

const consumerLimit = rule({
  code: "nats.consumerLimit",
  level: "problem",
  detect: (facts: NatsFacts) =>
    perStream(facts, ({ name, stream: { config, state } }) => {
      const { limits } = facts
      const ofAccount = name === config.name ? (limits?.tiers?.[`R${config.num_replicas}`] ?? limits) : undefined
      const max = Math.min(
        ...[config.max_consumers ?? 0, ofAccount?.limits?.max_consumers ?? 0].filter((one) => one > 0)
      )
      return (
        (state.consumer_count ?? 0) >= max && {
          level: max === 1 ? ("note" as const) : ("problem" as const),
          max,
          owner: max === config.max_consumers ? "stream" : "account"
        }
      )
    }),
  summary: ({ max, names }) =>
    `${subjectOf("stream", names)} at the limit of ${max} for consumers, so new ones are refused`,
  remedy: ({ owner }) => `raise max_consumers of the ${owner}, or delete consumers that are not used`,
  page: {
    meaning:
      "A stream has as many consumers as its own or its account's `max_consumers` allows, so new ones are refused. A limit of one is a way to keep a second reader out, and is only a note.",
    seen: "The stream's count of consumers is compared with its configuration and with `$JS.API.INFO`.",
    remedy: "Raise the limit, or delete consumers that are not used."
  }
})

const connectionLimit = rule({
  code: "nats.connectionLimit",
  level: "problem",
  detect: ({ contacts, system }: NatsFacts) => {
    const shares = new Map([
      ...(system?.servers ?? []).map(
        ({ data: { connections = 0, max_connections = 0 }, server }) =>
          [server.name, max_connections > 0 ? connections / max_connections : 0] as const
      ),
      ...contacts.filter(isFull).map(({ address, info }) => [info?.server_name ?? address, 1] as const)
    ])
    return [...shares].filter(([, share]) => share >= nearly).map(([name, share]) => ({ members: [name], share }))
  },
  summary: ({ members, share }) =>
    `${namesOf(members)} has ${share >= 1 ? "reached max_connections, and refuses new clients" : "over 90 % of its max_connections"}`,
  remedy: "find the clients that open so many, or raise the limit",
  page: {
    meaning: "A server has 90 % or more of its `max_connections`. At the limit, it refuses new clients.",
    seen: "`VARZ` shows the count, which needs the system account. A server at the limit also says so when it refuses Coterie.",
    remedy: "Find the clients that open so many connections, or raise the limit."
  }
})

const slowConsumers = rule({
  code: "nats.slowConsumers",
  level: "note",
  detect: ({ system }: NatsFacts) =>
    [
      ...Map.groupBy(
        (system?.servers ?? []).filter(({ data }) => (data.slow_consumers ?? 0) > 0),
        ({ data }) => ((data.slow_consumer_stats?.routes ?? 0) > 0 ? "routes" : "clients")
      )
    ].map(([subject, same]) => ({ members: same.map(({ server }) => server.name).toSorted(), subject })),
  summary: ({ members, subject }) =>
    `${subject} of ${namesOf(members)} have been slow consumers at some time, and may have lost messages`,
  remedy: "the servers' logs name the connections",
  page: {
    meaning:
      "Since it started, a server has had more to send over a connection than the network or the other end could take. Such a connection loses messages. The fault may be long over.",
    seen: "`VARZ` counts slow consumers until the server restarts. That needs the system account.",
    remedy: "The server's log names the connections. If they are routes, check the network and the other server."
  }
})

export const limitRules: ReadonlyArray<Rule<NatsFacts>> = [streamLimit, consumerLimit, connectionLimit, slowConsumers]
