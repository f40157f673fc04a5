/** Damaged files, and tables whose rows or values differ between nodes. */
import type { Finding, Unchecked } from "../../../EngineReading.ts"
import type { Checked } from "../../raft/core/certificateFindings.ts"
import type { ClusterView } from "../../raft/core/clusterView.ts"
import { differingCopies, type Digest } from "../../raft/core/copyComparison.ts"
import { listed, namesOf, replacing } from "../../raft/core/raftReading.ts"
import type { DataReading, RqliteState } from "../RqliteSurvey.ts"

/** Judges the readings of the nodes that are caught up. */
export const judgeData = (view: ClusterView<RqliteState>, readings: ReadonlyArray<DataReading>): Checked => {
  const damaged = namesOf(readings.filter(({ isDamaged }) => isDamaged === true))
  const unread = namesOf(readings.filter(({ isDamaged }) => isDamaged === undefined))
  const sound = readings.filter(({ isDamaged }) => isDamaged === false)
  const compare = (part: "rows" | "values", describe: (key: string | undefined) => string) => {
    if (sound.some((one) => one[part] === undefined)) return undefined
    const partOf = ({ name }: Digest) => new Map(sound.find((one) => one.name === name)?.[part])
    const digests = sound.map((one) => ({ name: one.name, value: JSON.stringify([...(one[part] ?? [])]) }))
    return differingCopies(view, digests, {
      code: "rqlite.diverged",
      evidence: (odd, usual) => {
        const [few, many] = [partOf(odd), partOf(usual)]
        return describe([...many.keys(), ...few.keys()].find((key) => few.get(key) !== many.get(key)))
      }
    })
  }
  const counted = compare("rows", (table) => `the table ${table} has a different number of rows`)
  // Versions of SQLite differ in how they print a real number.
  const isOneVersion = new Set(view.running.map(({ last }) => last.version)).size === 1
  const summed = isOneVersion
    ? compare("values", (column) => `the column ${column} has different values`)
    : undefined
  const corrupt: Finding = {
    code: "rqlite.corrupt",
    impairs: "copy",
    level: "problem",
    members: damaged,
    summary: `the SQLite file of ${listed(damaged)} is corrupt: it fails PRAGMA quick_check${damaged.includes(view.leader?.name ?? "") ? "; the leader serves default reads, so they may fail at every node until another leads" : ""}`,
    remedy: `check the disk; ${replacing(view, damaged)}`
  }
  const files: Unchecked = {
    what: `whether the SQLite file of ${listed(unread)} is corrupt, or has other rows than the rest`,
    needs:
      "the permission query, at most 100 MB and an answer in time, or else PRAGMA quick_check and your own queries with level=none"
  }
  const rows: Unchecked = {
    what:
      counted === undefined
        ? "whether the nodes' rows are equal"
        : `whether rows have the same values on all nodes${summed === undefined ? "" : ", beyond a checksum of each table's first rows"}`,
    needs:
      counted === undefined
        ? "a pause between two writes, and counts that end in time"
        : "your own queries with level=none"
  }
  const differences = counted?.length === 0 ? summed?.map(withCauses) : counted
  return {
    findings: [...(damaged.length === 0 ? [] : [corrupt]), ...(differences ?? [])],
    unchecked: [...(unread.length === 0 ? [] : [files]), ...(sound.length > 1 ? [rows] : [])]
  }
}

/** A node that is replaced would soon differ again. */
const withCauses = (finding: Finding): Finding => ({
  ...finding,
  remedy: `if a default, trigger or statement computes them from the time or at random, send fixed values instead; if not, ${finding.remedy}`
})
