/** Slots that servers disagree about, keys outside their slots, and servers that refuse all keys. */
import { fewOf, rule } from "@coterie/election/rules"

import { isCutOff, isUnknownAt } from "../facts/bus.ts"
import type { ClusterFacts } from "../facts/ClusterFacts.ts"
import { countOf, fieldOf, isPrimary, moment, namesOf } from "../facts/serverFacts.ts"
import { hidesUnownedKeys, refusesKeys, saysClusterDown } from "../facts/slotOwners.ts"
import { rangesBy, slotsName } from "../facts/slotRanges.ts"
import { clusterCommand } from "../valkeyCommands.ts"

/** The servers whose map is wrong. `served` are the slots among those in which it accepts writes itself. */
const wrongMaps = ({ ownerOf, slotMaps, slotPieces }: ClusterFacts) =>
  slotMaps.flatMap(({ ownerOf: ownerThere, server }) => {
    const differs = (slot: number) => ownerOf(slot) !== undefined && ownerThere(slot) !== ownerOf(slot)
    const ranges = rangesBy(slotPieces, differs).get(true)
    if (ranges === undefined) return []
    const claimed = rangesBy(slotPieces, (slot) => differs(slot) && ownerThere(slot) === server.id).get(true)
    return [{ server, ranges, served: refusesKeys(server) ? undefined : claimed }]
  })

const twoOwners = rule({
  code: "valkey.twoOwners",
  level: "outage",
  lasts: moment,
  explains: ["copy.cutOff"],
  detect: (facts: ClusterFacts) =>
    wrongMaps(facts).flatMap(({ served, server: { name } }) =>
      served === undefined ? [] : [{ members: [name], name, served }]
    ),
  summary: ({ name, served }) => `${name} accepts writes to ${slotsName(served)}, which another primary has taken over`,
  remedy:
    "those writes will be lost: keep clients away from it, and copy the keys that you need before it hears from that primary",
  page: {
    meaning:
      "A server still accepts writes to slots that another primary has taken over. Those writes are lost when it hears of that primary.",
    seen: "Two servers claim the same slots in `CLUSTER NODES`, and the other one has the higher epoch.",
    remedy: "Keep clients away from the server, and copy the keys that you need before you repair the cluster bus."
  }
})

const slotsDisputed = rule({
  code: "valkey.slotsDisputed",
  level: "problem",
  lasts: moment,
  detect: (facts: ClusterFacts) => {
    const outdated = wrongMaps(facts).filter(({ served }) => served === undefined)
    return [...Map.groupBy(outdated, ({ ranges }) => slotsName(ranges))].map(([slots, same]) => {
      const owner = facts.answering.find(({ id }) => id === facts.ownerOf(same[0]?.ranges[0]?.first ?? 0))
      const servers = same.map(({ server }) => server)
      // Otherwise the news of a new claim would not arrive either.
      const isHeard =
        owner !== undefined &&
        !isCutOff(owner) &&
        servers.some((server) => !isUnknownAt(owner, server) && !isCutOff(server))
      return { members: namesOf(servers), slots, owner: isHeard ? owner : undefined }
    })
  },
  summary: ({ members, slots }) => `${fewOf(members)} cannot send clients to the owner of ${slots}`,
  remedy: ({ owner }) => owner && `if the cluster bus works, have ${owner.name} claim them again`,
  command: ({ owner }, { client }) => owner && clusterCommand(client, owner, "BUMPEPOCH"),
  page: {
    meaning: "A server has an old map of the slots, so it sends clients to the wrong primary, or to none.",
    seen: "Its `CLUSTER NODES` names another owner than the servers' own claims and epochs do.",
    remedy:
      "Repair the cluster bus. If it works, run `CLUSTER BUMPEPOCH` on the owner, which then claims the slots again."
  }
})

const hiddenKeys = rule({
  code: "valkey.hiddenKeys",
  level: "problem",
  atStop: "unsafeAsLeader",
  lasts: moment,
  detect: ({ answering }: ClusterFacts) =>
    answering
      // A server that imports slots has their keys before it owns them, and one that has exported them deletes the keys afterwards.
      .filter(({ isMovingKeys, node }) => node.flags.includes("master") && node.openSlots.length === 0 && !isMovingKeys)
      .filter(({ answer, node }) => (node.slots.length === 0 ? answer.summary.keys : (answer.hiddenKeys ?? 0)) > 0)
      .map((server) => ({ members: [server.name], server })),
  summary: ({ server }) => `${server.name} has keys in slots that it does not own, so no client can read them`,
  remedy: ({ server }) =>
    `back it up; ${hidesUnownedKeys(server) ? "a server without cluster mode that loads the backup shows the keys" : "CLUSTER COUNTKEYSINSLOT on it shows the slots"}; the slots' owners may lack these keys or have newer ones`,
  page: {
    meaning:
      "A primary has keys in slots that it does not own, so no client can read them. The slots' owners may lack these keys, or have newer ones.",
    seen: "`INFO` shows keys on a primary without slots. On other primaries, `coterie check` counts them with `CLUSTER SLOT-STATS`, which needs Valkey 8 or Redis 8.2, and `+cluster|slot-stats`.",
    remedy:
      "Back the server up, and restore the keys that you need. `CLUSTER COUNTKEYSINSLOT` shows their slots, except on Redis 8.4 and later; there, load the backup into a server without cluster mode."
  }
})

const clusterDown = rule({
  code: "valkey.clusterDown",
  level: "outage",
  detect: (facts: ClusterFacts) => {
    const down = facts.answering.filter(
      (server) => saysClusterDown(server) && fieldOf(server.answer, "loading") !== "1"
    )
    if (down.length === 0) return []
    const isEverywhere = down.length === facts.answering.length
    const failsClients = isEverywhere || down.some((server) => isPrimary(facts, server))
    // A server that has just joined says so until it has heard of all slots.
    return [
      {
        members: isEverywhere ? [] : namesOf(down),
        down,
        ...(!failsClients && ({ level: "problem", lasts: moment } as const))
      }
    ]
  },
  summary: ({ down }, { servers }) => {
    // The unreachable servers may be serving, out of reach of the ones that answer.
    const who =
      down.length === servers.length
        ? "every server refuses"
        : `${fewOf(namesOf(down))} ${down.length === 1 ? "refuses" : "refuse"}`
    const allowsReads = down.some(({ answer }) => answer.settings?.["cluster-allow-reads-when-down"] === "yes")
    return `${who} ${allowsReads ? "writes" : "commands on keys"} (CLUSTERDOWN)`
  },
  remedy: ({ down }) =>
    down.every(({ answer }) => countOf(answer, "uptime_in_seconds") < 5)
      ? "that is normal for some seconds after a start, so check again"
      : undefined,
  page: {
    meaning:
      "Servers refuse commands on keys, because slots are not served or they reach too few primaries. If only replicas do, it is a problem, not an outage.",
    seen: "`CLUSTER INFO` shows `cluster_state:fail`. That needs `+cluster|info`.",
    remedy: "Fix the other findings. For some seconds after a start, this is normal."
  }
})

export const slotOwnerRules = [twoOwners, slotsDisputed, hiddenKeys, clusterDown]
