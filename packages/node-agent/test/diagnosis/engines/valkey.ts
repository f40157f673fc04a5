import { valkeyKind } from "../../../src/engines/valkey/engine.ts"
import type { Edit, Suite } from "../Suite.ts"
import { type Answers, valkeyEdits } from "./valkeyEdits.ts"

type Answer = NonNullable<Answers["servers"][number]["answer"]>

const surveysIn = (inspection: Answers): ReadonlyArray<Answers> =>
  inspection.earlier ? [inspection, inspection.earlier] : [inspection]

const answersIn = (inspection: Answers): ReadonlyArray<Answer> =>
  surveysIn(inspection).flatMap(({ entry, servers }) =>
    servers.flatMap(({ answer }) => answer ?? []).concat(entry?.answer ?? [])
  )

/** The command is denied wherever it was answered. `remove` takes that answer away, and says whether there was one. */
const denying =
  (command: string, remove: (answer: Answer) => boolean): Edit =>
  (inspection: Answers) => {
    for (const answer of answersIn(inspection)) if (remove(answer)) answer.denied.push(command)
  }

const clear = (answer: Answer, field: "hiddenKeys" | "settings" | "users") => {
  const had = (answer[field] ?? undefined) !== undefined
  if (had) answer[field] = null
  return had
}

export const valkeySuite: Suite = {
  kind: valkeyKind(),
  folders: ["valkey", "redis"],
  edits: valkeyEdits,
  reorder: (inspection: Answers) => {
    for (const { servers, shards } of surveysIn(inspection))
      for (const list of [servers, shards, ...shards.map((shard) => shard.servers)]) list.reverse()
    for (const { nodes } of answersIn(inspection)) nodes.reverse()
  },
  withoutRight: {
    "+config|get": denying("CONFIG GET", (answer) => clear(answer, "settings")),
    "+acl|users": denying("ACL USERS", (answer) => clear(answer, "users")),
    "+cluster|slot-stats": denying("CLUSTER SLOT-STATS", (answer) => clear(answer, "hiddenKeys")),
    "+cluster|info": denying("CLUSTER INFO", ({ fields }) => {
      const names = Object.keys(fields).filter((name) => /^cluster_(state|stats|current|slot_migration)/.test(name))
      for (const name of names) delete fields[name]
      return names.length > 0
    })
  }
}
