/** Servers on one host that keep their data in the same file. */
import { fewOf, rule } from "@coterie/election/rules"

import { type Answer, fieldOf, namesOf, type ServerFacts } from "../facts/serverFacts.ts"

/** The file that the server loads when it starts; undefined if its settings could not be read. */
const dataFileOf = (answer: Answer): string | undefined => {
  const names = fieldOf(answer, "aof_enabled") === "1" ? ["appenddirname", "appendfilename"] : ["dbfilename"]
  const parts = ["dir", ...names].map((name) => answer.settings?.[name])
  return parts.includes(undefined) ? undefined : parts.join("/")
}

/** It compares all servers, also those of unrelated primaries. */
export const sharedFiles = rule({
  code: "valkey.sharedFile",
  level: "note",
  atStop: "unsafeAsLeader",
  isWaivable: true,
  detect: ({ answering }: ServerFacts) =>
    [
      ...Map.groupBy(
        answering,
        ({ address, answer }) => `${address.replace(/:\d+$/, "")} ${dataFileOf(answer)}`
      ).values()
    ].flatMap((same) => {
      const file = same[0] && dataFileOf(same[0].answer)
      // Servers with the same process id run in containers, whose paths are their own.
      const isOneSystem = new Set(same.map(({ answer }) => fieldOf(answer, "process_id"))).size === same.length
      return file !== undefined && same.length > 1 && isOneSystem ? [{ members: namesOf(same), file }] : []
    }),
  summary: ({ file, members }) =>
    `${fewOf(members)} are on one host and all keep their data in ${file}, so after a restart one may load another's data`,
  remedy: "unless each has a file system of its own, give each server its own dir",
  page: {
    meaning:
      "Servers on one host overwrite each other's snapshot or append-only file. A primary that restarts then loads foreign data, and its replicas follow. This is a note, because servers in containers can have one path and different files.",
    seen: "`coterie check` compares `dir` and `dbfilename`, or the names of the append-only files. That needs `+config|get`.",
    remedy: "Give each server its own `dir`, and have it save before its next restart."
  }
})
