/** Servers that run, but refuse clients or make them wait. */
import { rule } from "@coterie/election/rules"

import { nearlyFull } from "../facts/limits.ts"
import {
  type Answer,
  answers,
  countOf,
  fieldOf,
  levelAt,
  moment,
  refusalOf,
  type Server,
  type ServerFacts
} from "../facts/serverFacts.ts"
import { serverCommand } from "../valkeyCommands.ts"

const caseAt = (facts: ServerFacts, server: Server) => ({
  members: [server.name],
  server,
  level: levelAt(facts, server)
})

const refusing = (refusal: ReturnType<typeof refusalOf>) => (facts: ServerFacts) =>
  facts.servers.filter((server) => refusalOf(server) === refusal).map((server) => caseAt(facts, server))

/** The part of `maxclients` that is in use. */
const connectedPart = (answer: Answer): number =>
  (countOf(answer, "connected_clients") + countOf(answer, "cluster_connections")) /
  (countOf(answer, "maxclients") || Infinity)

const maxClients = rule({
  code: "valkey.maxClients",
  level: "outage",
  isWaivable: true,
  impairs: "copy",
  detect: (facts: ServerFacts) =>
    facts.servers
      .filter((server) => (answers(server) ? connectedPart(server.answer) >= 1 : refusalOf(server) === "maxClients"))
      .map((server) => caseAt(facts, server)),
  summary: ({ server }) => `${server.name} has reached maxclients, and refuses new connections`,
  remedy: "close idle connections, or raise maxclients over a connection that is open",
  page: {
    meaning:
      "A server has as many connections as `maxclients` allows, and refuses new ones. That is an outage on a primary, and a problem on a replica.",
    seen: "The server refuses Coterie's connection, or `INFO` shows the count.",
    remedy: "Close idle connections, or raise `maxclients` over a connection that is open."
  }
})

const nearMaxClients = rule({
  code: "valkey.nearMaxClients",
  level: "problem",
  detect: ({ answering }: ServerFacts) =>
    answering
      .filter(({ answer }) => connectedPart(answer) >= nearlyFull && connectedPart(answer) < 1)
      .map((server) => ({ members: [server.name], server, limit: countOf(server.answer, "maxclients") })),
  summary: ({ limit, server }) => `${server.name} has nearly reached maxclients (${limit})`,
  remedy: "close idle connections, or raise the limit",
  command: ({ limit, server }, { client }) => serverCommand(client, server, `CONFIG SET maxclients ${2 * limit}`),
  page: {
    meaning: "A server uses 95 % of the connections that `maxclients` allows, and will soon refuse new ones.",
    seen: "`INFO` shows the connections and the limit.",
    remedy: "Close idle connections, or raise the limit with `CONFIG SET maxclients`."
  }
})

const protectedMode = rule({
  code: "valkey.protectedMode",
  level: "outage",
  isWaivable: true,
  detect: refusing("protectedMode"),
  summary: ({ server }) => `${server.name} runs in protected mode, and refuses clients on other hosts`,
  remedy: "set a password on it, or protected-mode no",
  page: {
    meaning:
      "A server without a password accepts only clients on its own host. That is an outage on a primary, and a problem on a replica.",
    seen: "The server answers `DENIED`.",
    remedy: "Set a password on the server, or set `protected-mode no`."
  }
})

const unreadable = rule({
  code: "valkey.unreadable",
  level: "problem",
  detect: ({ servers }: ServerFacts) =>
    servers
      .filter((server) => refusalOf(server) === "unreadable")
      .map((server) => ({ members: [server.name], server })),
  summary: ({ server }) => `${server.name} runs, but refuses what Coterie asks (${server.failure?.detail})`,
  remedy: "check that it runs Redis 7 or later, and has neither INFO nor CLUSTER renamed",
  page: {
    meaning: "A server runs, but Coterie cannot read it. It may serve its clients well.",
    seen: "The server answers Coterie's commands with an error that has no known cause.",
    remedy: "Upgrade the server to Redis 7 or later, and don't rename `INFO` or `CLUSTER`."
  }
})

/** The server's reply names the command that ends a script. */
const killCommandFor = ({ failure }: Server): string | undefined =>
  /(SCRIPT|FUNCTION) KILL/.exec(failure?.detail ?? "")?.[0]

const busy = rule({
  code: "valkey.busy",
  level: "outage",
  detect: refusing("busy"),
  summary: ({ server }) =>
    `${server.name} is running a script or command for so long that it refuses all others (BUSY)`,
  remedy: ({ server }) =>
    killCommandFor(server) === undefined ? undefined : "end the script, which works unless it has written already",
  command: ({ server }, { client }) => {
    const kill = killCommandFor(server)
    return kill === undefined ? undefined : serverCommand(client, server, kill)
  },
  page: {
    meaning:
      "A script, a function or a module's command has run for so long that the server refuses all other commands. That is an outage on a primary, and a problem on a replica.",
    seen: "The server answers `BUSY`.",
    remedy:
      "End a script with `SCRIPT KILL`, and a function with `FUNCTION KILL`. Both work only if it has not written yet."
  }
})

/**
 * Redis does not report a pause. It counts the clients that wait for its end as blocked, though on no key and without a
 * timeout.
 */
const holdsClientsBack = (answer: Answer): boolean => {
  const mayWaitForKeys =
    fieldOf(answer, "total_blocking_keys") === undefined
      ? Object.keys(answer.fields).some((name) => /^cmdstat_(b[lrz]|xread|wait)/.test(name))
      : countOf(answer, "total_blocking_keys") > 0
  return countOf(answer, "blocked_clients") > countOf(answer, "clients_in_timeout_table") && !mayWaitForKeys
}

const pauseAt = (facts: ServerFacts, server: Server) => {
  const reason = fieldOf(server.answer, "paused_reason") ?? "client_pause"
  const found = { ...caseAt(facts, server), reason, isByClient: reason === "client_pause" }
  // The server ends its own pauses, but the surveys of one `check` may meet several of them.
  if (!found.isByClient) return { ...found, level: "problem" as const, lasts: 60_000 }
  const isLong = countOf(server.answer, "paused_timeout_milliseconds") > 2000
  return { ...found, impairs: "copy" as const, lasts: isLong ? 0 : moment }
}

const paused = rule({
  code: "valkey.paused",
  level: "outage",
  detect: (facts: ServerFacts) =>
    facts.answering
      .filter(({ answer, isMovingKeys }) => {
        const actions = fieldOf(answer, "paused_actions")
        return actions === undefined ? !isMovingKeys && holdsClientsBack(answer) : actions !== "none"
      })
      .map((server) => pauseAt(facts, server)),
  summary: ({ isByClient, reason, server }) =>
    `${server.name} holds all writes back (${isByClient ? "CLIENT PAUSE" : reason.replaceAll("_", " ")})`,
  remedy: ({ isByClient }) => (isByClient ? "unless a tool needs the pause, end it" : undefined),
  command: ({ isByClient, server }, { client }) =>
    isByClient ? serverCommand(client, server, "CLIENT UNPAUSE") : undefined,
  page: {
    meaning:
      "A server holds all writes back. A `CLIENT PAUSE` that lasts a second is an outage on a primary, and a problem on a replica. A pause that the server began by itself, as for a failover, is a note for 60 s.",
    seen: "Valkey 8.1 and later show `paused_actions` in `INFO`. On other servers, a pause shows only while a client waits for its end and none waits for a key. `CLIENT PAUSE ALL` looks like a frozen server.",
    remedy: "Unless a tool needs the pause, end it with `CLIENT UNPAUSE`."
  }
})

export const clientRules = [maxClients, nearMaxClients, protectedMode, unreadable, busy, paused]
