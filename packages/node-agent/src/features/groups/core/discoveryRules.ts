/**
 * This rule reports that some groups are not watched, because discovery has skipped a file or could not list all
 * groups.
 */
import type { SkippedRecord } from "@coterie/election"
import { plural, rule } from "@coterie/election/rules"

/** Only this many files are named, because a new format breaks all of them alike. */
const namedMax = 3

const casesOf = (records: ReadonlyArray<SkippedRecord>, level: "note" | "problem") =>
  records.slice(0, namedMax + 1).map(({ detail, path }, index) => ({
    members: [],
    level,
    subject: index < namedMax ? path : `more ${level}s`,
    what: index < namedMax ? `${path}: ${detail}` : plural(records.length - namedMax, "more file")
  }))

export const skippedRecords = rule({
  code: "discovery.skipped",
  level: "problem",
  detect: (records: ReadonlyArray<SkippedRecord>) => [
    ...casesOf(
      records.filter(({ isFault }) => isFault),
      "problem"
    ),
    ...casesOf(
      records.filter(({ isFault }) => !isFault),
      "note"
    )
  ],
  summary: ({ what }) => `discovery skips ${what}`,
  page: {
    meaning:
      "No agent watches some groups: a file in `backend.dataFolder` cannot be used, or the list of groups is incomplete. A drain does not succeed while that list is incomplete. A file that names no local node is only a note.",
    seen: "The file cannot be read, is not valid JSON, or lacks a field. Or the directory has more than 1,000 entries, a NATS server has more than 5,000 groups, or a stream's consumers cannot be listed.",
    remedy:
      "Correct or remove the file. On NATS, set `backend.consumers` to false, or spread the streams over more servers."
  }
})
