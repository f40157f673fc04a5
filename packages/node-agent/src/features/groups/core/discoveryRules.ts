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
      "A file in `backend.dataFolder` cannot be used, so no agent watches its group. A file that names no local node is only a note.",
    seen: "The file cannot be read, is not valid JSON, or lacks a field.",
    remedy: "Correct or remove the file."
  }
})
