/** Servers that only imitate the replication of Redis. */
import { fewOf, rule } from "@coterie/election/rules"

import { type Answer, fieldOf, namesOf, type ServerFacts } from "../facts/serverFacts.ts"

const hidesOffsets = (answer: Answer | undefined): boolean =>
  fieldOf(answer, "dragonfly_version") !== undefined || answer?.fields["slave0"]?.includes("offset=") === false

export const noOffsets = rule({
  code: "valkey.noOffsets",
  level: "problem",
  impairs: "copy",
  atStop: "unsafeAsLeader",
  detect: ({ shards }: ServerFacts) => {
    const servers = shards
      .map(({ primary, replicas }) => [primary, ...replicas])
      .filter((all) => all.length > 1 && all.some(({ answer }) => hidesOffsets(answer)))
    return servers.length === 0 ? [] : [{ members: namesOf(servers.flat()) }]
  },
  summary: ({ members }) =>
    `the replication between ${fewOf(members)} shows no offsets, as with Dragonfly, so Coterie cannot tell whether a replica has all writes`,
  remedy: "use the server's own tools for a handover or a restart",
  page: {
    meaning:
      "A server imitates Redis, but does not say how much of its writes a replica has. A handover could then lose writes, so Coterie neither promotes such a replica nor stops its primary.",
    seen: "`INFO` has `dragonfly_version`, or lists a replica without an `offset`.",
    remedy: "Use the server's own tools, such as Dragonfly's `REPLTAKEOVER`."
  }
})
