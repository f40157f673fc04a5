/** Discovery files that the driver could not use, for the status of this agent. */
import type { ConsensusGroups, SkippedRecord } from "@coterie/election"
import { plural } from "@coterie/election/rules"
import { Effect } from "effect"

import type { ProblemSource } from "../../runtime/status/Status.ts"

/** Files that are named at most; a new format breaks all of them alike. */
const namedMax = 3

/** A file that cannot be used is a problem, because nobody watches its group. One that names no local node is only a note. */
export const skippedRecords = (engine: ConsensusGroups["Service"] | undefined): ProblemSource => ({
  read: Effect.map(engine?.skipped ?? Effect.succeed([]), (records) => ({
    problems: describe(records.filter(({ isFault }) => isFault)),
    notes: describe(records.filter(({ isFault }) => !isFault))
  }))
})

const describe = (records: ReadonlyArray<SkippedRecord>): ReadonlyArray<string> => [
  ...records.slice(0, namedMax).map(({ detail, path }) => `discovery skips ${path}: ${detail}`),
  ...(records.length > namedMax ? [`discovery skips ${plural(records.length - namedMax, "more file")}`] : [])
]
