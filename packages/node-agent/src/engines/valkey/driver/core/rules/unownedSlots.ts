/** Slots that no server serves. */
import { fewOf, rule } from "@coterie/election/rules"

import { hasRun } from "../facts/bus.ts"
import type { ClusterFacts, ClusterServer } from "../facts/ClusterFacts.ts"
import { type Answering, answers, countOf, moment, namesOf } from "../facts/serverFacts.ts"
import { hidesUnownedKeys, strayServer } from "../facts/slotOwners.ts"
import { type Ranges, rangesBy, slotsName } from "../facts/slotRanges.ts"
import { clusterCommand } from "../valkeyCommands.ts"
import { beforeClusterFix } from "./openSlots.ts"

type Primary = Answering<ClusterServer>

/**
 * A server that was reset looks like one whose cluster was never created, and to assign it the slots would start a
 * second cluster.
 */
const howToJoin = ({ client, servers }: ClusterFacts, server: Primary): string => {
  const { address, answer, node } = server
  const wasHeard = countOf(answer, "cluster_stats_messages_pong_received") > 0
  if (!wasHeard && hasRun(server, "meet", "set-config-epoch"))
    return `it has never been in contact with another server: open the bus ports between the servers (it announces ${node.busPort}), and run CLUSTER MEET IP PORT BUS_PORT`
  const ifReset = "if it was in a cluster and has been reset or has lost its nodes.conf"
  if (answer.summary.keys > 0 || node.slots.length > 0)
    return `${ifReset}, keep its data, and run coterie check at another server of that cluster`
  // The tool refuses servers that know each other.
  const reset = servers.length > 1 ? ", run CLUSTER RESET on each server, and then" : ""
  return `${ifReset}, coterie check at another server shows where it is missing; to add it: ${client} --cluster add-node ${address} CLUSTER_HOST:PORT; if the cluster has never been created${reset}: ${client} --cluster create ${address} OTHER_HOST:PORT...`
}

const noSlots = rule({
  code: "valkey.noSlots",
  level: "outage",
  impairs: "view",
  explainsAll: [
    "valkey.clusterDown",
    "valkey.hiddenKeys",
    "valkey.noReplicas",
    "valkey.slotsDisputed",
    "valkey.wrongPrimary"
  ],
  detect: (facts: ClusterFacts) => {
    const server = strayServer(facts)
    return server === undefined ? [] : [{ members: [server.name], server, owned: facts.shards[0]?.ranges }]
  },
  summary: ({ owned, server }) =>
    `${server.name} ${owned === undefined ? "belongs to no cluster with slots" : `knows no other server, and owns only ${slotsName(owned)}`}`,
  remedy: ({ owned, server }, facts) =>
    howToJoin(facts, server) +
    (owned === undefined
      ? ""
      : `; only if it is to serve all slots alone: ${facts.client} --cluster fix ${server.address}`),
  page: {
    meaning:
      "The server is in no working cluster. It has been reset, has lost its `nodes.conf`, or its cluster was never created.",
    seen: "`CLUSTER NODES` shows no slots at all, or only this server with some of them.",
    remedy:
      "Run `coterie check` at another server of its former cluster, and keep its data until then. Add it with `--cluster add-node`, or create a new cluster with `--cluster create`. Assigning it all slots would start a second cluster."
  }
})

/**
 * `ADDSLOTS` refuses a slot that has an owner in the server's own map, as after a move whose end only the source was
 * told.
 */
const claim = ({ client }: ClusterFacts, server: Primary, ranges: Ranges): string => {
  const bounds = ranges.map(({ first, last }) => `${first} ${last}`)
  const hasOwner = server.answer.nodes
    .flatMap(({ slots }) => slots)
    .some((owned) => ranges.some(({ first, last }) => first <= owned.last && owned.first <= last))
  return hasOwner
    ? `for slot in ${bounds.map((range) => `$(seq ${range})`).join(" ")}; do ${clusterCommand(client, server, `SETSLOT $slot NODE ${server.id}`)}; done`
    : clusterCommand(client, server, `ADDSLOTSRANGE ${bounds.join(" ")}`)
}

/** `--cluster fix` gives a slot to the primary in which it finds the slot's keys, and otherwise to a random one. */
const howToAssign = (
  facts: ClusterFacts,
  ranges: Ranges,
  former: Primary | undefined
): { readonly advice: string; readonly command?: string } => {
  const { answering, client, servers } = facts
  const assign = "assign each to the primary that has its keys"
  const unreachable = servers.filter((server) => !answers(server) && server.primaryId === undefined)
  if (unreachable.length > 0)
    return { advice: `first bring back ${fewOf(namesOf(unreachable))}, which may have their keys; then ${assign}` }
  const [holder, ...others] = answering.filter(
    (server) =>
      server.primaryId === undefined &&
      hidesUnownedKeys(server) &&
      (server.answer.hiddenKeys ?? server.answer.summary.keys) > 0
  )
  if (holder === undefined) {
    const before = beforeClusterFix(facts)
    // The tool asks before it assigns slots, also with --cluster-yes.
    const command = `yes yes | ${client} --cluster fix ${(former ?? answering[0])?.address}`
    return { advice: `${before}${assign}, or to any if none has`, ...(before === "" && { command }) }
  }
  return others.length > 0 || (former !== undefined && former !== holder)
    ? {
        advice: `${assign}; coterie check names the primaries with keys outside their slots; don't run --cluster fix, which cannot see such keys on Redis 8.4 and later`
      }
    : {
        advice: `assign them to ${holder.name}, the only primary that may have their keys`,
        command: claim(facts, holder, ranges)
      }
}

const unownedSlots = rule({
  code: "valkey.unownedSlots",
  level: "outage",
  isWaivable: true,
  detect: (facts: ClusterFacts) => {
    const { answering, ownerOf, slotMaps, slotPieces } = facts
    if (slotMaps.length === 0 || strayServer(facts) !== undefined) return []
    const formerOwner = (slot: number) => {
      const id = slotMaps.find((map) => map.ownerOf(slot) !== undefined)?.ownerOf(slot)
      return answering.find((server) => server.id === id && server.primaryId === undefined)
    }
    return [...rangesBy(slotPieces, (slot) => (ownerOf(slot) === undefined ? formerOwner(slot) : "owned"))].flatMap(
      ([former, ranges]) =>
        former === "owned"
          ? []
          : {
              cure: howToAssign(facts, ranges, former),
              members: former === undefined ? [] : [former.name],
              // A source that has just handed slots over may be asked after its target was.
              lasts: former === undefined ? 0 : moment,
              former,
              ranges
            }
    )
  },
  summary: ({ former, ranges }) =>
    `no primary owns ${slotsName(ranges)}${former === undefined ? "" : `: other servers send clients to ${former.name}, which does not claim them`}`,
  remedy: ({ cure: { advice }, former }) =>
    former === undefined
      ? `if their primary was forgotten or has never joined, open the bus ports to it and CLUSTER MEET it; otherwise ${advice}`
      : advice,
  command: ({ cure }) => cure.command,
  page: {
    meaning:
      "No primary owns some slots, so their keys can be neither read nor written. With `cluster-require-full-coverage`, the cluster refuses all other keys too.",
    seen: "No server claims the slots in its own line of `CLUSTER NODES`.",
    remedy:
      "If their primary was forgotten, bring it back with `CLUSTER MEET`. Otherwise assign them with `--cluster fix`. On Redis 8.4 and later, that tool cannot see the keys of a slot without an owner, and may assign the slot to a primary that lacks them. `coterie check` names the primaries that have such keys, and prints a command if there is only one."
  }
})

export const unownedSlotRules = [noSlots, unownedSlots]
