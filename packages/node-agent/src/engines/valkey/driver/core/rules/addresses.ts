/** Servers that are running, or may be, at a different address from the one that clients are sent to. */
import { type Detection, fewOf, rule, shellWord } from "@coterie/election/rules"

import { answersElsewhere, farSide, hasLostContact, isHeardFrom } from "../facts/addresses.ts"
import type { ClusterFacts, ClusterServer } from "../facts/ClusterFacts.ts"
import { answers, isPrimary, namesOf } from "../facts/serverFacts.ts"
import { parseAddress } from "../replies.ts"
import { clusterCommand, serverCommand } from "../valkeyCommands.ts"

/** One way in which an address is wrong. With a `cause`, it explains why its members do not respond. */
interface WrongAddress extends Detection {
  readonly symptom: string
  readonly advice: string
}

const about = (facts: ClusterFacts, ...servers: ReadonlyArray<ClusterServer>): Detection => ({
  level: servers.some((server) => isPrimary(facts, server)) ? "outage" : "problem",
  members: namesOf(servers)
})

const announce = ({ client }: ClusterFacts, address: string): string =>
  serverCommand(client, { address }, `CONFIG SET cluster-announce-ip ${shellWord(parseAddress(address).host)}`)

/** It does not answer at the address that the cluster has for it, but there is a sign that it runs. */
const misplaced = (facts: ClusterFacts, server: ClusterServer): WrongAddress | undefined => {
  const { address, failure, name, replicatesFrom } = server
  const found = { ...about(facts, server), cause: "staleAddress" } as const
  if (replicatesFrom !== undefined)
    return {
      ...found,
      symptom: `replica ${name} cannot be reached there, but runs at ${replicatesFrom}, and still replicates`,
      advice: "correct the address and the ports that it announces",
      command: announce(facts, replicatesFrom)
    }
  if (isHeardFrom(facts, server))
    return {
      ...found,
      symptom: `${name} runs, but the other servers get no connection to it at that address`,
      advice: `set or correct its cluster-announce-ip and its announced ports${failure?.cause === "timedOut" ? ", or if they are right, its firewall" : ""}`
    }
  if (!answersElsewhere(server)) return undefined
  const isName = /^[a-z]/i.test(name) && failure?.cause === "nameNotFound"
  return {
    ...found,
    symptom: `the server at ${address} announces ${name} to clients, which does not lead to it from here`,
    advice: `unless your clients can reach what is announced, correct ${isName ? "DNS or cluster-announce-hostname" : "cluster-announce-ip and the announced ports"}`
  }
}

const outdated = (
  facts: ClusterFacts,
  { address, name, twinAddress, wrongAddress }: ClusterServer
): WrongAddress | undefined =>
  wrongAddress === undefined || twinAddress !== undefined
    ? undefined
    : {
        members: [name],
        subject: "cluster-announce-ip",
        symptom: `${name} tells clients that its address is ${wrongAddress}, which does not lead to it from here`,
        advice: "have it announce the address that the other servers have for it",
        command: announce(facts, address)
      }

/**
 * On the servers' own host a loopback address works, so only the address at which we came in shows that clients come
 * from elsewhere.
 */
const onLoopback = ({ answering, entryAddress = "", servers }: ClusterFacts): WrongAddress | undefined => {
  const members = namesOf(answering.filter(({ isOutOfReach, name }) => name.startsWith("127.") && !isOutOfReach))
  if (members.length === 0 || servers.length === 1 || !/^(?!127\.|0\.)\d+\.[\d.]+:/.test(entryAddress)) return undefined
  return {
    members,
    subject: "cluster-announce-ip",
    impairs: undefined,
    symptom: `the cluster answers at ${entryAddress}, but sends clients to ${fewOf(members)}`,
    advice: `clients on other hosts cannot follow: set cluster-announce-ip ${members.length === answering.length ? "on every server" : "there"}`
  }
}

const nameless = (facts: ClusterFacts): WrongAddress | undefined => {
  const having = (name: string, value: string) =>
    facts.answering.filter(({ answer }) => answer.settings?.[name] === value)
  const servers = having("cluster-announce-hostname", "")
  if (
    servers.length === 0 ||
    facts.servers.length === 1 ||
    having("cluster-preferred-endpoint-type", "hostname").length === 0
  )
    return undefined
  return {
    ...about(facts, ...servers),
    subject: "cluster-announce-hostname",
    symptom: `clients are given "?" as the host of ${fewOf(namesOf(servers))}, because cluster-announce-hostname is not set`,
    advice: "set that name, or set cluster-preferred-endpoint-type ip on every server"
  }
}

const wrongAddress = rule({
  code: "valkey.wrongAddress",
  level: "problem",
  impairs: "copy",
  detect: (facts: ClusterFacts) =>
    hasLostContact(facts)
      ? []
      : [
          nameless(facts),
          onLoopback(facts),
          ...facts.servers.flatMap((server) => [misplaced(facts, server), outdated(facts, server)])
        ].filter((found) => found !== undefined),
  summary: ({ symptom }) => symptom,
  remedy: ({ advice }) => advice,
  page: {
    meaning:
      "A server runs, but the address that the cluster gives clients for it does not lead there. That is an outage on a primary. If only the address that you gave answers, and that server reports the others as up, Coterie assumes a forwarded port and blames no server.",
    seen: "The other servers hear from it while their pings go unanswered, which shows sooner with `+cluster|links`. Or it answers at another address: the one that you gave, or one in its primary's list of replicas.",
    remedy:
      "Correct `cluster-announce-ip` or `cluster-announce-hostname`, and the announced ports. If they are right, check DNS and the firewall."
  }
})

const duplicateId = rule({
  code: "valkey.duplicateId",
  level: "problem",
  impairs: "copy",
  detect: ({ servers }: ClusterFacts) =>
    servers.flatMap(({ name, twinAddress }) =>
      twinAddress === undefined ? [] : [{ members: [name], addresses: [name, twinAddress].toSorted() }]
    ),
  summary: ({ addresses }) =>
    `the servers at ${fewOf(addresses)} have the same node id, as when nodes.conf has been copied`,
  remedy: "find out which is the copy, stop it, and start it again without its nodes.conf and its data",
  page: {
    meaning:
      "Two servers run under one node id, usually because `nodes.conf` was copied. The cluster goes back and forth between them.",
    seen: "Different processes answer under the id at two addresses. That shows only while the other servers disagree about its address.",
    remedy: "Find out which is the copy. Stop it, and start it again without its `nodes.conf` and its data."
  }
})

const addressesChanged = rule({
  code: "valkey.addressesChanged",
  level: "outage",
  impairs: "view",
  detect: (facts: ClusterFacts) =>
    (hasLostContact(facts) ? facts.answering : []).map((server) => {
      const others = namesOf(facts.servers.filter((other) => other !== server))
      return { members: [server.name, ...others], cause: "staleAddress" as const, server }
    }),
  summary: ({ server: { address, failure, name } }) =>
    `${name} ${failure === undefined ? "has heard from no other server since it started" : `has moved to ${address}`}, and finds no other at its known address`,
  remedy: ({ server }, { client }) =>
    `start the servers that have stopped, and tell every server the new address of each that has moved; for this one: ${clusterCommand(client, server, "MEET NEW_IP PORT BUS_PORT")}`,
  page: {
    meaning:
      "The only server that answers has moved or restarted, and reaches none of the others. They may all run: servers tell each other a new address, but not when all get one at once.",
    seen: "The server has marked all others as failing. It answers at an address that it does not announce, or has received no message since it started.",
    remedy:
      "Start the servers that have stopped. Tell every server the new addresses with `CLUSTER MEET`. Don't promote a replica: its primary may only have moved."
  }
})

const isolated = rule({
  code: "valkey.isolated",
  level: "outage",
  impairs: "view",
  detect: (facts: ClusterFacts) => {
    const members = hasLostContact(facts) ? [] : namesOf(farSide(facts))
    return members.length === 0 ? [] : [{ members, cause: "unknown" as const }]
  },
  summary: ({ members }) =>
    `most primaries are either down or across a network split: ${fewOf(members)} cannot be reached`,
  remedy: (_, { shards }) => {
    const unserved = shards
      .filter(({ primary, replicas }) => ![primary, ...replicas].some(answers))
      .map(({ name }) => name)
    const noCopy =
      unserved.length === 0 ? "" : `; no failover helps slots ${fewOf(unserved)}, which have no copy on this side`
    return `check their hosts and the network to them, and run coterie check from there${noCopy}`
  },
  page: {
    meaning:
      "Most primaries cannot be reached from here or from the servers that answer. They are down, or they form a working cluster across a network split.",
    seen: "Connections to them time out instead of being refused, and the servers that answer have marked them as failing.",
    remedy:
      "Check their hosts and the network to them, and run `coterie check` from there before you promote a replica."
  }
})

export const addressRules = [addressesChanged, isolated, wrongAddress, duplicateId]
